import { existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { HeldFiles } from './held-files.ts'

describe.runIf(existsSync('/proc/self/fd'))('the files of a database', () => {
  let directory: string

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'held-files-'))
    for (const name of ['000001.ldb', '000002.log', 'LOCK'])
      writeFileSync(join(directory, name), '')
  })
  afterEach(() => rmSync(directory, { recursive: true }))

  const openFiles = (): string[] =>
    readdirSync('/proc/self/fd')
      .flatMap(fd => {
        try {
          return readlinkSync(`/proc/self/fd/${fd}`)
        } catch {
          return []
        }
      })
      .filter(path => path.startsWith(`${directory}/`))
      .map(path => basename(path))
      .sort()

  it('stay open until after their deletion, and until the end', async () => {
    const held = new HeldFiles(directory, 10_000)
    held.start()
    await vi.waitFor(() => expect(openFiles()).toEqual(['000001.ldb', '000002.log']), 10_000)
    rmSync(join(directory, '000001.ldb'))
    writeFileSync(join(directory, '000003.ldb'), '')
    expect(openFiles()).toEqual(['000001.ldb (deleted)', '000002.log'])
    await vi.waitFor(() => expect(openFiles()).toEqual(['000002.log', '000003.ldb']), 10_000)
    await held.close()
    expect(openFiles()).toEqual([])
  })

  it('are only the newest if descriptors are scarce', async () => {
    for (let number = 999_950; number < 1_000_050; number++) {
      writeFileSync(join(directory, `${number}.ldb`), '')
    }
    const held = new HeldFiles(directory, 400)
    await held.update()
    expect(openFiles()).toEqual(Array.from({ length: 50 }, (_, i) => `${1_000_000 + i}.ldb`))
    await held.close()
  })

  it('are not held with descriptors that other purposes need', async () => {
    const held = new HeldFiles(directory, 8)
    await held.update()
    expect(openFiles()).toEqual([])
  })
})
