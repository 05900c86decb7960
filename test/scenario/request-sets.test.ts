import { errorCodes } from '@ringset/base'
import { defaultLogicLimits, Logic } from '@ringset/logic'
import { groupSession } from '@ringset/protocol'
import {
  answer,
  answerTo,
  hasRouting,
  type Packet,
  type PayloadOf,
  requestsWith,
  routingKeyFor,
  rulesOfRequest
} from '@ringset/protocol/packets'
import { LogicCaller, type LogicRequest } from '@ringset/transfer'
import { describe, expect, it } from 'vitest'
import { imTable, uidIn } from '../support/fake-im-table.ts'
import { FakeRoleEnv } from '../support/fake-role-env.ts'
import { packetSamples } from '../support/packet-samples.ts'

const view = imTable(2)
const ann = uidIn(view, 's1', 'ann')
const bob = uidIn(view, 's2', 'bob')
const kinds = [...requestsWith('gateways')] as LogicRequest[]

/** The kind's sample, sent by ann of s1, about a group or room whose home is the given set. */
function requestOf<K extends LogicRequest>(kind: K, homeSet: string): PayloadOf<K> {
  const room = uidIn(view, homeSet, 'team')
  const session = groupSession(room)
  const sample: Record<string, unknown> = packetSamples[kind]
  const names = { uid: ann, session, sessions: [session], room }
  const payload = { ...sample }
  for (const [field, name] of Object.entries(names)) if (field in sample) payload[field] = name
  if (kind === 'GROUP_CHANGE')
    payload.change = { ...packetSamples.GROUP_CHANGE.change, uids: [bob] }
  if (kind === 'SETTINGS') payload.patch = { clearedTo: 1 }
  if (kind === 'HISTORY_READ') payload.copy = false
  return payload as PayloadOf<K>
}

/** A router's response. bob of s2 is a member of each group, and ann only visits those in s2. */
function responseTo(request: Packet<LogicRequest>, homeSet: string): Packet {
  if (homeSet === 's2' && hasRouting(request, 'memberOrVisitor')) {
    return answer(request, 'ERROR', {
      code: errorCodes.NOT_MEMBER.number,
      text: '',
      retryAfterMs: 0
    })
  }
  if (request.kind === 'GROUP_MEMBERS') {
    const member = { uid: bob, role: 'member', sinceMs: 0, mutedUntilMs: 0 } as const
    return answer(request, 'GROUP_MEMBERS_OK', { members: [member], next: 0 })
  }
  return answer(request, answerTo[request.kind], packetSamples[answerTo[request.kind]]) as Packet
}

/** Passes a request through the retry queue and a logic of s1, while one set is silent. */
function run(kind: LogicRequest, homeSet: string, silentSet: string) {
  const gatewayEnv = new FakeRoleEnv('transfer/t1', 55)
  const logicEnv = new FakeRoleEnv('logic/l1', 66)
  gatewayEnv.view = logicEnv.view = () => view
  const gauges = new Map<string, number>()
  gatewayEnv.metrics.gauge = (name, value) => void gauges.set(name, value)
  const place = { setId: 's1', nodeId: 'n1' }
  const limits = { maxPending: 100, maxHeldBytes: 1_000_000, attemptMs: 2_000 }
  const caller = new LogicCaller(gatewayEnv, { ...place, ...limits })
  const identity = { id: 'l1', address: '127.0.0.1:7001', version: '1', arbiters: [] }
  const logic = new Logic(logicEnv, { ...defaultLogicLimits, ...place, ...identity })
  const askedSets: string[] = []
  caller.request(kind, requestOf(kind, homeSet), 4_000, () => {})
  for (let elapsedMs = 0; elapsedMs < 6_000; elapsedMs += 20) {
    for (const { packet } of gatewayEnv.take()) logic.onPacket(gatewayEnv.self, packet)
    for (const { to, packet } of logicEnv.take()) {
      const [role, setId] = to.split('/')
      if (role === 'transfer') caller.onPacket(logicEnv.self, packet)
      if (role !== 'router') continue
      askedSets.push(setId!)
      if (setId !== silentSet) logic.onPacket(to, responseTo(packet as never, homeSet))
    }
    gatewayEnv.now = logicEnv.now += 20
    caller.tick()
    logic.tick()
  }
  return { askedSets, unserved: gauges.get('transfer_recent_unserved_requests') }
}

describe.each(kinds)('%s from a user of s1', kind => {
  it.each(['s1', 's2'])('does not count against s1 while s2 is down (home in %s)', homeSet => {
    const { askedSets, unserved } = run(kind, homeSet, 's2')
    expect(askedSets).not.toEqual([])
    expect(unserved).toBe(0)
  })

  it('goes first to the set that its declaration names', () => {
    const key = routingKeyFor(kind, requestOf(kind, 's2'))!
    // The exception tries the home first, although it depends only on the user's set.
    const isException = rulesOfRequest(kind).routing === 'homeOrCopy'
    const setId = isException ? 's2' : view.owner(view.slotOf(key))!.setId
    expect(run(kind, 's2', 's2').askedSets[0]).toBe(setId)
  })
})

it.each(kinds.filter(kind => !rulesOfRequest(kind).spansSets))(
  '%s counts against s1 if s1 is down',
  kind => {
    expect(run(kind, 's1', 's1').unserved).toBe(1)
  }
)
