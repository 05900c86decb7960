import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type DataFolder, dataFolder } from '@ringset/control/config'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { freePorts, isFree } from './free-ports.ts'
import { isRunning, logTail, signalNode, spawnNode, waitGone } from './node-process.ts'

const idle = ['-e', 'setInterval(() => {}, 1000)']
let folder: DataFolder

beforeEach(() => {
  folder = dataFolder(mkdtempSync(join(tmpdir(), 'ringset-node-process-')))
})

afterEach(() => rmSync(folder.root, { recursive: true, force: true }))

describe('a process of a node', () => {
  it('counts as running from its start, including exec, until it is killed', async () => {
    const becomesManyTimes = Array.from({ length: 50 }, () => 'env')
    const node = spawnNode('n1', folder, [process.execPath, ...idle], () => {}, becomesManyTimes)
    try {
      let looks = 0
      let missed = 0
      const untilMs = performance.now() + 250
      while (performance.now() < untilMs) {
        looks++
        if (!isRunning(node, folder)) missed++
      }
      expect(looks).toBeGreaterThan(0)
      expect(missed).toBe(0)
    } finally {
      signalNode(node, folder, 'SIGKILL')
      expect(await waitGone(node, folder, 10_000)).toBe(true)
    }
  })

  it('counts as ended when it is a zombie', () => {
    const node = spawnNode('n1', folder, [process.execPath, ...idle], () => {})
    expect(signalNode(node, folder, 'SIGKILL')).toBe(true)
    // Busy-wait, so that the event loop cannot reap the process and it stays a zombie.
    const untilMs = performance.now() + 10_000
    while (isRunning(node, folder) && performance.now() < untilMs);
    expect(isRunning(node, folder)).toBe(false)
  })

  it('counts as running until it has released its ports', async () => {
    const [port] = (await freePorts(1)) as [number]
    // Allocate a lot of memory to slow the exit: the kernel frees a process's memory before it
    // closes its files.
    const script = `globalThis.kept = Buffer.alloc(2 ** 28, 1); net.createServer().listen(${port}, '127.0.0.1', () => console.log('ready'))`
    const node = spawnNode('n1', folder, [process.execPath, '-e', script], () => {})
    try {
      await expect.poll(() => logTail('n1', folder)).toEqual(['ready'])
    } finally {
      signalNode(node, folder, 'SIGKILL')
    }
    const untilMs = performance.now() + 10_000
    while (isRunning(node, folder) && performance.now() < untilMs);
    expect(await isFree(port)).toBe(true)
  })
})
