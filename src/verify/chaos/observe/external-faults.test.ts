import { loadConfig } from '@ringset/control/config'
import { expect, it } from 'vitest'
import { externalFaults } from './external-faults.ts'

const config = loadConfig('cluster-configs/local.yaml')
const answering = (node: string, ...periods: [number, number][]) => {
  const answered = periods.map(([fromMs, untilMs]) => ({ fromMs, untilMs }))
  return { node, pid: 1, epochs: [], memory: [], answered, lastMs: 0 }
}
const withoutLeader = (node: string, fromMs: number, toMs: number) => [
  { node, group: 's1', term: 1, atMs: fromMs, led: false, wasLed: true },
  { node, group: 's1', term: 2, atMs: toMs, led: true, wasLed: false }
]

it('finds silent, restarted and cut off nodes, but not those that only elect a leader', () => {
  const seen = {
    sights: [
      answering('s1-a', [0, 5_000], [9_000, 30_000]),
      answering('s1-b', [0, 29_950]),
      answering('s2-a', [0, 20_000]),
      answering('s2-a', [20_500, 25_000])
    ],
    leaderChanges: [{ atMs: 0, group: 's1', node: 's1-a', term: 1, untilMs: 5_000 }],
    followings: [...withoutLeader('s1-b', 5_300, 5_400), ...withoutLeader('s1-c', 12_000, 16_000)]
  }
  expect(externalFaults(seen, config, { startMs: 1_000, endMs: 30_000 })).toMatchObject([
    { nodes: ['s1-a'], sets: ['s1'], ledGroups: ['s1'], atMs: 5_000, repairedMs: 9_000 },
    { nodes: ['s1-c'], ledGroups: [], inForceMs: 12_000, repairedMs: 16_000 },
    { nodes: ['s2-a'], atMs: 20_000, repairedMs: 20_500 },
    { nodes: ['s2-a'], atMs: 25_000, repairedMs: 0 }
  ])
})
