import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { drillFolder, isOwnerDead, killAll, ownerStem, sweepFolders } from './dead-drills.ts'
import { NodeDisks } from './node-disks.ts'

/** A process that writes into its data directory until it is killed. */
const node = `
  const { writeFileSync } = require('node:fs')
  const folder = process.argv[process.argv.indexOf('--data') + 1]
  let count = 0
  setInterval(() => writeFileSync(folder + '/' + count++, ''), 1)
  console.log('up')`

describe.skipIf(process.platform !== 'linux')('the remains of a dead drill', () => {
  const children: ReturnType<typeof spawn>[] = []
  let temporary = ''
  // Use a private directory, because other processes may clean up the system temp directory.
  beforeEach(() => {
    temporary = mkdtempSync(join(tmpdir(), 'ringset-sweep-'))
    vi.stubEnv('TMPDIR', temporary)
  })
  afterEach(async () => {
    vi.unstubAllEnvs()
    await killAll(children.splice(0).map(({ pid }) => pid!))
    rmSync(temporary, { recursive: true, force: true })
  })

  /** @param change transforms the folder name that this process would normally use. */
  function folderNamed(change: (name: string) => string): string {
    const folder = drillFolder()
    rmSync(folder, { recursive: true })
    const renamed = join(tmpdir(), change(basename(folder)))
    mkdirSync(renamed)
    return renamed
  }

  async function nodeIn(folder: string): Promise<ReturnType<typeof spawn>> {
    const child = spawn(process.execPath, ['-e', node, 'node', '--data', folder], {
      stdio: ['ignore', 'pipe', 'inherit']
    })
    children.push(child)
    await once(child.stdout!, 'data')
    return child
  }

  const afterCrash = (name: string) =>
    name.replace(`-${ownerStem(process.pid)}-`, `-${process.pid}-1-`)
  const elsewhere = (name: string) => afterCrash(name).replace('chaos-', 'chaos-7')

  it('are removed: nodes that still write, and their folder', async () => {
    const folder = folderNamed(afterCrash)
    const nodes = await Promise.all([nodeIn(folder), nodeIn(folder), nodeIn(folder)])
    const ends = nodes.map(node => once(node, 'exit'))
    await sweepFolders()
    expect(existsSync(folder)).toBe(false)
    for (const [, signal] of await Promise.all(ends)) expect(signal).toBe('SIGKILL')
  })

  it('are unmounted before they are removed', async () => {
    const folder = folderNamed(afterCrash)
    await NodeDisks.create(folder, ['a'])
    await sweepFolders()
    expect(existsSync(folder)).toBe(false)
  })

  it('are removed only after killed processes have ended', async () => {
    // A process with a lot of memory takes longer to exit.
    const large = "globalThis.room = Buffer.alloc(400_000_000, 1); console.log('up')"
    const child = spawn(process.execPath, ['-e', `${large}; setInterval(() => {}, 1_000)`], {
      stdio: ['ignore', 'pipe', 'inherit']
    })
    children.push(child)
    await once(child.stdout, 'data')
    await killAll([child.pid!, 999_999_999])
    const left = existsSync(`/proc/${child.pid}`) ? readdirSync(`/proc/${child.pid}/task`) : []
    expect(left.length).toBeLessThan(2)
  })

  it.each([
    ['its drill lives', (name: string) => name],
    ['its drill sees other pids', elsewhere],
    [
      'the name belongs to another process',
      (name: string) => afterCrash(name).replace('chaos', 'other')
    ]
  ])('stays as it is where %s', async (_why, change) => {
    const folder = folderNamed(change)
    const child = await nodeIn(folder)
    await sweepFolders()
    expect(existsSync(folder)).toBe(true)
    expect([child.exitCode, child.signalCode]).toEqual([null, null])
  })

  it('do not include a file of that name', async () => {
    const folder = folderNamed(afterCrash)
    rmSync(folder, { recursive: true })
    writeFileSync(folder, '')
    await sweepFolders()
    expect(existsSync(folder)).toBe(true)
  })

  it.skipIf(process.getuid?.() !== 0)('stay if they belong to another user', async () => {
    const folder = folderNamed(afterCrash)
    chownSync(folder, 1, 1)
    await sweepFolders()
    expect(existsSync(folder)).toBe(true)
  })

  it('do not stop a new drill if the folder cannot be read', async () => {
    vi.stubEnv('TMPDIR', join(temporary, 'nowhere'))
    await sweepFolders()
  })

  it('are identified by pid and start time of their process', () => {
    expect(isOwnerDead(ownerStem(process.pid))).toBe(false)
    expect(isOwnerDead(`${process.pid}-1`)).toBe(true)
    expect(isOwnerDead('999999999-5')).toBe(true)
  })
})
