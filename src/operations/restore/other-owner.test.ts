import {
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type DataFolder, dataFolder } from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { claimDevice } from '#cli/device.ts'
import { startCluster } from '#launch/launch.ts'
import { spawnNode } from '#launch/node-process.ts'
import type { Site } from '#machines/site.ts'
import { localTarget } from './local-target.ts'

describe("root in another user's data directory", () => {
  const config = packagePath('cluster-configs', 'single.yaml')
  const refusal = 'not as root'
  let folder: DataFolder

  beforeEach(() => {
    folder = dataFolder(mkdtempSync(join(tmpdir(), 'ringset-owner-')))
    mkdirSync(folder.nodesFolder)
    if (process.getuid?.() !== 0) vi.spyOn(process, 'getuid').mockReturnValue(0)
    else for (const path of [folder.root, folder.nodesFolder]) chownSync(path, 1, 1)
  })

  afterEach(() => {
    vi.restoreAllMocks()
    rmSync(folder.root, { recursive: true })
  })

  it('starts no node and creates no file', async () => {
    expect(() => spawnNode('n1', folder, ['true'], () => {})).toThrow(refusal)
    await expect(startCluster({ config, dataDirectory: folder.root })).rejects.toThrow(refusal)
    expect(readdirSync(folder.root, { recursive: true })).toEqual(['nodes'])
  })

  it('restores no backup', async () => {
    copyFileSync(config, folder.configFile)
    const target = localTarget({ directory: folder.root } as Site, folder.root)
    await expect(target.check()).rejects.toThrow(refusal)
  })

  it('keeps its client state in a separate directory', () => {
    claimDevice(folder.root, 'ann', 'send')[Symbol.dispose]()
    expect(existsSync(folder.clientsFolder)).toBe(false)
  })
})
