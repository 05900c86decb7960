import type { FaultRecord } from '../../src/verify/chaos/report/recovery.ts'
import type { RunFacts } from '../../src/verify/chaos/report/report-checks.ts'
import { parseScenario } from '../../src/verify/chaos/scenario-files.ts'
import { HistoryRecorder } from '../../src/verify/traffic/history-recorder.ts'
import type { MessageSample } from '../../src/verify/traffic/message-sample.ts'

/** Start of the load. */
const startMs = 1_000
/**
 * One message every 10 ms, alternating between the sets. s1 does not respond from `outFrom` to
 * `outTo`, and catches up afterwards.
 */
export function traffic(outFrom: number, outTo: number, untilMs: number): MessageSample[] {
  const samples: MessageSample[] = []
  for (let dueMs = startMs; dueMs < untilMs; dueMs += 10) {
    const set = (dueMs / 10) % 2 === 0 ? 's1' : 's2'
    const late = set === 's1' && dueMs >= outFrom && dueMs < outTo
    const ackedMs = late ? outTo + 5 : dueMs + 5
    samples.push({
      session: 'p2p/a/b',
      sender: 'a',
      receiver: 'b',
      number: samples.length + 1,
      dueMs,
      homeSet: set,
      senderSet: set,
      receiverSet: set,
      ackedMs,
      msgid: samples.length + 1,
      deliveredMs: ackedMs + 3,
      liveWaitMs: 3,
      ownWait: false
    })
  }
  return samples
}

export const kill: FaultRecord = {
  action: 'kill',
  line: 0,
  target: 'leader of s1',
  nodes: ['s1-a'],
  sets: ['s1'],
  ledGroups: ['s1'],
  atMs: 6_000,
  inForceMs: 6_000,
  undoneMs: 7_000,
  repairedMs: 7_000
}

/** One message that was acknowledged but never received. */
export function oneAcknowledged(): HistoryRecorder {
  const history = new HistoryRecorder()
  history.add('members', 'ok', 'member', 's', {
    session: 'p2p/a/b',
    uid: 'b',
    device: 'd',
    from: 1
  })
  history.add('a#0', 'invoke', 'send', 'p2p/a/b', { uid: 'a', deviceId: 'd', clientMsgId: 1 })
  history.add('a#0', 'ok', 'send', 'p2p/a/b', { msgid: 1, duplicate: false })
  history.add('watch', 'invoke', 'lookup', 'a', null)
  history.add('watch', 'ok', 'lookup', 'a', { routes: [] })
  return history
}

const nodesOf = (set: string): string[] => ['a', 'b', 'c'].map(zone => `${set}-${zone}`)
const setOf = (id: string) =>
  [id, { voters: nodesOf(id), gateways: nodesOf(id), logics: nodesOf(id) }] as const

const following = { group: 's1', term: 1, led: true, wasLed: false }

/**
 * Facts of a drill of eleven seconds, in which s1 lost its leader after 5 s and had none for 0.2 s.
 */
export function facts(change: Partial<RunFacts> = {}): RunFacts {
  const history = oneAcknowledged()
  const received = { uid: 'b', device: 'd', session: 'p2p/a/b', msgid: 1, clientMsgId: 1 }
  history.add('b/d', 'ok', 'receive', null, { ...received, sender: 'a', senderDevice: 'd' })
  return {
    scenario: parseScenario(
      'name: t\nabout: <b>nothing</b> much\nworkload: { groups: 0 }\nfaults: [{ do: kill, target: leader of s1, at: 1 }]\nexpect: { firstAckMs: 500, untouchedTimes: 1.1, errors: 2 }',
      't.yaml'
    ),
    layout: { nodes: [...nodesOf('s1'), ...nodesOf('s2')], sets: new Map(['s1', 's2'].map(setOf)) },
    seed: 1,
    processors: { count: 2, busyShare: 0.88, waitShare: 0.12 },
    startMs,
    endMs: 12_000,
    healedMs: 10_000,
    samples: traffic(6_000, 6_200, 12_000),
    errors: new Map([['TIMEOUT', 2]]),
    ledger: [
      { kind: 'send a message', ok: 1_100, failed: 0, unknown: 2 },
      { kind: 'look up users', ok: 1, failed: 0, unknown: 0 }
    ],
    faults: [kill],
    outcomes: [],
    failStops: [],
    failures: [],
    deaths: [],
    wrongOnline: [{ fault: 0, transfer: 's1-t1', ms: 700, totalMs: 850, isDropped: true }],
    outages: [],
    usersBack: [{ fault: 0, transfer: 's1-t1', ms: [80, 300] }],
    gatewaysOf: uid => (uid === 'a' ? 's1-t1' : ''),
    electionMinMs: 250,
    heartbeatMs: 10_000,
    leaderChanges: [
      { atMs: 900, group: 's1', node: 's1-a', term: 1, untilMs: 6_000 },
      { atMs: 6_150, group: 's1', node: 's1-b', term: 2, untilMs: 12_000 }
    ],
    commitWaits: [],
    followings: [
      { ...following, atMs: 900, node: 's1-a' },
      { ...following, atMs: 950, node: 's1-b' },
      { ...following, atMs: 960, node: 's1-c' },
      { ...following, atMs: 6_110, node: 's1-c', led: false, wasLed: true },
      { ...following, atMs: 6_150, node: 's1-b', term: 2, wasLed: true },
      { ...following, atMs: 6_180, node: 's1-c', term: 2 },
      { ...following, atMs: 7_500, node: 's1-a', term: 2 }
    ],
    epochChanges: [{ atMs: 6_300, epoch: 5 }],
    sights: [],
    missing: [],
    judgement: history.judge(),
    ...change
  }
}
