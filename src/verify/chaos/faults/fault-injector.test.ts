import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Prng } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import {
  OpenChanges,
  type RunningCluster,
  readDrill,
  type StopReport
} from '@ringset/operations/launch'
import { afterEach, describe, expect, it } from 'vitest'
import type { ProcessAction } from '../scenario.ts'
import { FaultInjector } from './fault-injector.ts'

const folders: string[] = []
afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true })
})

/**
 * Sets up running nodes with non-empty data directories.
 * @param ends how the nodes exit when stopped.
 * @param disturb what happens to nodes that are given a disk failure.
 */
function setUp(
  ends: StopReport['how'] = 'stopped',
  disturb: (running: Set<string>) => number = () => 7
) {
  const root = mkdtempSync(join(tmpdir(), 'ringset-hand-'))
  folders.push(root)
  const running = new Set(['a', 'b'])
  const ended = async (id: string, how: StopReport['how']): Promise<StopReport> => {
    running.delete(id)
    return { id, pid: 1, how, ms: 5 }
  }
  const cluster = {
    dataDirectory: root,
    isRunning: (id: string) => running.has(id),
    stopNode: (id: string) => ended(id, ends),
    killNode: (id: string) => ended(id, 'killed'),
    startNode: async (id: string) => void running.add(id)
  } as unknown as RunningCluster
  const leased = { do: async () => disturb(running), undo: async () => {}, end: async () => {} }
  const changes = new OpenChanges(dataFolder(root))
  const interrupt = new AbortController()
  const injector = new FaultInjector(cluster, new Prng(1), leased, { changes }, interrupt.signal)
  const folder = dataFolder(root)
  const level = (id: string) => join(folder.nodeFolder(id), 'db', 'level')
  for (const id of running) {
    mkdirSync(level(id), { recursive: true })
    writeFileSync(join(level(id), '000003.log'), 'before')
  }
  const read = (id: string) => readFileSync(join(level(id), '000003.log'), 'utf8')
  const write = (id: string, text: string) => writeFileSync(join(level(id), '000003.log'), text)
  const act = (action: ProcessAction, ...nodes: string[]) => injector.do({} as never, action, nodes)
  return { root, running, changes, interrupt, injector, act, level, read, write }
}

describe('process faults', () => {
  it('are recorded in the data directory until they are undone', async () => {
    const { root, running, injector, act } = setUp()
    const left = () => readDrill(dataFolder(root))?.changes.map(({ id }) => id)
    const before: unknown[] = []
    running.delete = id => before.push(left()) > 0 && Set.prototype.delete.call(running, id)
    await act('kill', 'a', 'b')
    expect(before).toEqual([
      ['a', 'b'],
      ['a', 'b']
    ])
    await injector.undo(['a'])
    expect(left()).toEqual(['b'])
    await injector.undoAll()
    expect(left()).toBeUndefined()
  })

  it('fail if a node does not stop as requested', async () => {
    const { injector, act, running } = setUp()
    await act('terminate', 'a', 'b')
    expect([...running]).toEqual([])
    await injector.undoAll()
    expect([...running].sort()).toEqual(['a', 'b'])
    const stubborn = setUp('killed')
    const refused = stubborn.act('terminate', 'a')
    await expect(refused).rejects.toMatchObject({ code: 'NODE_FAILED' })
    await expect(refused).rejects.toThrow('a was killed after 5 ms')
    await stubborn.injector.undoAll()
    expect(stubborn.running.has('a')).toBe(true)
  })

  it('are in force when a node stops, even if it did not respond before', async () => {
    const told = setUp('stopped', running => (running.delete('a') ? 7 : 0))
    expect(await told.act('diskFull', 'a')).toBe(7)
    const mute = setUp('stopped', running => (running.delete('a') ? 0 : 7))
    const beganMs = performance.now()
    expect(await mute.act('syncError', 'a')).toBeGreaterThanOrEqual(beganMs)
    expect(mute.injector.failStops).toEqual([{ action: 'syncError', node: 'a', stopped: true }])
  })

  it('do not count a node that an interrupted drill has stopped', async () => {
    const { act, injector, interrupt, running } = setUp()
    const failing = act('syncError', 'a')
    interrupt.abort()
    running.delete('a')
    await failing
    expect(injector.failStops).toEqual([])
  })

  it('restore an older data directory and delete the copy', async () => {
    const { root, injector, act, read, write } = setUp()
    await act('oldDirectory', 'a')
    write('a', 'after')
    await injector.undo(['a'])
    expect(read('a')).toBe('before')
    expect(existsSync(join(root, 'copies'))).toBe(false)
  })

  it('do not restore an incomplete copy', async () => {
    const { root, injector, act, read, running } = setUp()
    writeFileSync(join(root, 'copies'), 'in the way')
    await expect(act('oldDirectory', 'a')).rejects.toThrow()
    await injector.undo(['a'])
    expect([read('a'), running.has('a')]).toEqual(['before', true])
  })

  it('do not use the copy of an earlier drill', async () => {
    const { root, injector, act, read } = setUp()
    const stale = join(root, 'copies', 'a', 'db', 'level')
    mkdirSync(stale, { recursive: true })
    writeFileSync(join(stale, 'stale'), '')
    await act('oldDirectory', 'a')
    await injector.undo(['a'])
    expect(read('a')).toBe('before')
    expect(existsSync(join(root, 'nodes', 'a', 'db', 'level', 'stale'))).toBe(false)
  })

  it('flip one bit of the newest log file that is not empty, or fail', async () => {
    const { act, injector, level, read, write } = setUp()
    writeFileSync(join(level('a'), '000007.log'), '')
    await act('bitRot', 'a')
    expect(read('a')).not.toBe('before')
    await injector.undoAll()
    write('b', '')
    await expect(act('bitRot', 'b')).rejects.toThrow('no log file to damage')
  })
})
