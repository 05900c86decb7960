import { expect, it } from 'vitest'
import { decodeEdit } from './manifest-edit.ts'

it("a table's keys keep no other memory alive", () => {
  const key = (letter: string) => [9, letter.charCodeAt(0), ...Buffer.alloc(8)]
  const [newTable, level, number, sizeBytes] = [7, 0, 5, 100]
  const record = Buffer.from([newTable, level, number, sizeBytes, ...key('a'), ...key('b')])
  const { smallest, largest } = decodeEdit(record, '.').added[0]!
  expect([`${smallest}`, `${largest}`]).toEqual(['a', 'b'])
  expect([smallest.buffer.byteLength, largest.buffer.byteLength]).toEqual([1, 1])
})
