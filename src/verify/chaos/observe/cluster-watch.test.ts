import { RingsetError } from '@ringset/base'
import type { NodeObservation } from '@ringset/control/interface'
import { observationWith } from '@ringset/test/support/control-messages.ts'
import { until } from '@ringset/test/support/until.ts'
import { describe, expect, it } from 'vitest'
import { HistoryRecorder } from '../../traffic/history-recorder.ts'
import type { DrillCluster } from '../cluster/arena.ts'
import { ClusterWatch } from './cluster-watch.ts'

/** Nodes that respond with the content of `nodes`. */
function setUp() {
  const nodes = new Map([['a', { pid: 1, epoch: 3 }]])
  const asked: string[] = []
  const cluster = {
    get config() {
      return { nodes: [...nodes.keys()].map(id => ({ id, roles: [] })) }
    },
    node: (id: string) => ({
      // The connection breaks after each response, so that the watch must reconnect.
      watch: async (
        _everyMs: number,
        _signal: AbortSignal,
        onObservation: (sight: NodeObservation) => void
      ) => {
        asked.push(id)
        onObservation(observationWith(nodes.get(id)!))
        throw new RingsetError('CANCELLED')
      }
    })
  } as unknown as DrillCluster
  const watch = new ClusterWatch(cluster, new HistoryRecorder())
  const seen = () =>
    watch.sights.map(({ node, pid, epochs }) => [node, pid, ...epochs.map(epoch => epoch.epoch)])
  return { nodes, asked, watch, seen }
}

describe('the watch over a cluster', () => {
  it('polls new nodes, and stops polling removed ones', async () => {
    const { nodes, asked, watch, seen } = setUp()
    await until('the first node is seen', () => seen().length === 1)
    nodes.set('b', { pid: 2, epoch: 4 })
    await until('the second node is seen', () => seen().length === 2)
    nodes.delete('a')
    asked.length = 0
    await until('the second node is asked again and again', () => asked.length > 10)
    await watch.end()
    expect(asked).not.toContain('a')
    expect(seen()).toEqual([
      ['a', 1, 3],
      ['b', 2, 4]
    ])
    expect(watch.nodes.map(({ id }) => id)).toEqual(['a', 'b'])
    expect(watch.epochChanges.map(({ epoch }) => epoch)).toEqual([3, 4])
  })

  it('treats a restarted node as another process', async () => {
    const { nodes, watch, seen } = setUp()
    await until('the node is seen', () => seen().length === 1)
    nodes.set('a', { pid: 1, epoch: 5 })
    await until('its newer table is seen', () => seen()[0]!.length === 4)
    nodes.set('a', { pid: 7, epoch: 5 })
    await until('its new process is seen', () => seen().length === 2)
    await watch.end()
    expect(seen()).toEqual([
      ['a', 1, 3, 5],
      ['a', 7, 5]
    ])
    const [, five] = watch.sights[0]!.epochs
    expect(five!.atMs).toBeGreaterThan(five!.beforeMs)
  })
})
