import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { detachDisks, NodeDisks } from './node-disks.ts'

const folders: string[] = []
afterEach(async () => {
  vi.unstubAllEnvs()
  for (const folder of folders.splice(0)) {
    await detachDisks(folder)
    rmSync(folder, { recursive: true })
  }
})

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-disks-'))
  folders.push(folder)
  return folder
}

/** Whether this system can mount file systems in image files. */
function mounts(): boolean {
  const folder = newFolder()
  const image = join(folder, 'image')
  try {
    execFileSync('mkfs.ext4', ['-q', image, '8M'], { stdio: 'ignore' })
    execFileSync('mount', ['-o', 'loop', image, folder], { stdio: 'ignore' })
    execFileSync('umount', [folder], { stdio: 'ignore' })
    return true
  } catch {
    return false
  }
}

function append(file: string, text: string, sync: boolean): void {
  const descriptor = openSync(file, 'a')
  writeSync(descriptor, text)
  if (sync) fsyncSync(descriptor)
  closeSync(descriptor)
}

describe('disks of nodes', () => {
  it.skipIf(!mounts())('lose only unsynced data in a power loss', async () => {
    const root = newFolder()
    const disks = await NodeDisks.create(root, ['a', 'b'])
    expect(disks.unable).toBeUndefined()
    const { nodeFolder, nodeLogFile } = dataFolder(root)
    for (const id of ['a', 'b']) {
      append(join(nodeFolder(id), 'data'), 'synced', true)
      append(join(nodeFolder(id), 'data'), ', not synced', false)
      append(join(nodeFolder(id), 'new'), 'not synced', false)
      append(nodeLogFile(id), 'log', false)
    }
    // This process keeps a copy of all mounts, like a container that starts during the drill.
    const other = spawn('unshare', ['--mount', 'sh', '-c', 'echo; exec cat'])
    onTestFinished(() => void other.kill())
    await once(other.stdout, 'readable')
    await disks.losePower('a')
    const read = (id: string) => readFileSync(join(nodeFolder(id), 'data'), 'utf8')
    expect([read('a'), read('b')]).toEqual(['synced', 'synced, not synced'])
    expect(existsSync(join(nodeFolder('a'), 'new'))).toBe(false)
    expect(readFileSync(nodeLogFile('a'), 'utf8')).toBe('log')
    await detachDisks(root)
    expect(readFileSync('/proc/mounts', 'utf8')).not.toContain(root)
  })

  it('are unavailable without the tools, with a reason', async () => {
    const root = newFolder()
    vi.stubEnv('PATH', root)
    const { unable } = await NodeDisks.create(root, ['a'])
    expect(unable).toContain('mkfs.ext4')
  })
})
