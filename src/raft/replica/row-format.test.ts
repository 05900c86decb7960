import { text } from '@ringset/base/encoding'
import { expect, it } from 'vitest'
import { decodeRow, encodeRow, type RowFormat, rowContent } from './row-format.ts'

const first = { name: 'note', version: 1, codec: text(8) } as const

it('an older row is upgraded through all versions in between', () => {
  const third: RowFormat = {
    name: 'note',
    version: 3,
    upgrade: (content, fromVersion) => Buffer.from(`${content} from ${fromVersion}`)
  }
  const contentOf = (row: string): string => rowContent(third, Buffer.from(row)).toString()
  expect(contentOf('\x01a')).toBe('a from 1 from 2')
  expect(contentOf('\x02a')).toBe('a from 2')
  expect(contentOf('\x03a')).toBe('a')
})

it('a row of a newer version is refused with a code', () => {
  const row = encodeRow(first, 'a')
  expect(decodeRow(first, row)).toBe('a')
  row[0] = 2
  expect(() => decodeRow(first, row)).toThrow(
    expect.objectContaining({ code: 'ROW_VERSION_UNKNOWN' })
  )
})
