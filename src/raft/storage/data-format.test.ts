import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { prepareFormat } from './data-format.ts'
import { openDatabase } from './database.ts'

const ignore = (): void => {}
const log = { debug: ignore, info: ignore, warn: ignore, error: ignore }
const metrics = { count: ignore, gauge: ignore, observe: ignore, limited: ignore }

function folderWith(files: Record<string, string>): string {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-format-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text)
  return directory
}

const formatOf = (directory: string): string => readFileSync(join(directory, 'format'), 'utf8')
const open = (directory: string) =>
  openDatabase({ directory, log, metrics, clusterNodeIdentity: 'c/n', onFatal: ignore })

describe('the format of a data directory', () => {
  it('is stated in a new folder', async () => {
    const directory = folderWith({})
    await (await open(directory)).close()
    expect(formatOf(directory)).toBe('3\n')
    await (await open(directory)).close()
  })

  it.each([
    [{ meta: 'x' }, 'FORMAT_TOO_OLD'],
    [{ format: '99\n', meta: 'x' }, 'FORMAT_TOO_NEW'],
    [{ format: '', meta: 'x' }, 'DATA_DAMAGED']
  ])('%j is refused with %s, and nothing is written', async (files, code) => {
    const directory = folderWith(files)
    await expect(open(directory)).rejects.toMatchObject({ code })
    expect(readdirSync(directory).sort()).toEqual(Object.keys(files))
  })

  it('is migrated step by step, and an interrupted step is repeated', async () => {
    const directory = folderWith({ format: '2\n' })
    const steps: number[] = []
    const step = (from: number) => async () => {
      if (steps.push(from) === 2) throw new Error('power loss')
    }
    const formats = { current: 4, migrations: new Map([2, 3].map(from => [from, step(from)])) }
    await expect(prepareFormat(directory, log, { ...formats, current: 5 })).rejects.toMatchObject({
      code: 'FORMAT_TOO_OLD'
    })
    await expect(prepareFormat(directory, log, formats)).rejects.toThrow('power loss')
    expect(formatOf(directory)).toBe('3\n')
    await prepareFormat(directory, log, formats)
    expect([steps, formatOf(directory)]).toEqual([[2, 3, 3], '4\n'])
  })
})
