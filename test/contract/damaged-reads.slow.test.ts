/*
 * One row of each declared kind is damaged on a set's leader and on a follower. The set then gets
 * every kind of request, runs its tasks, and moves the row's slot. damaged-entries.slow.test.ts has
 * the real replicas; here a stalled replica only gives up its leadership.
 */

import { answerTo, hasRouting, type Packet, routingKeyFor } from '@ringset/protocol/packets'
import { damagedKey } from '@ringset/raft'
import { groupPrefix, slotRowName } from '@ringset/router/rows'
import { compileTable } from '@ringset/routing-table/codec'
import { expect, it } from 'vitest'
import { codeOf } from '../support/codes.ts'
import { GroupWorld } from '../support/group-world.ts'
import { packetSamples } from '../support/packet-samples.ts'
import { type Damage, damages, kindOfRow, recordedLogs, rowKinds } from '../support/row-damage.ts'
import { sample } from '../support/sample.ts'

const requests = Object.keys(answerTo).map(
  kind => ({ kind, payload: packetSamples[kind as keyof typeof answerTo] }) as Packet<never>
) as Packet<keyof typeof answerTo>[]
const recordedRows = recordedLogs.flat().flatMap(({ written }) => [...written])

/** The users and conversations of the sample packets. */
class World extends GroupWorld {
  override readonly name = 'team'
  override readonly session = 'group/team'
  #sent = 100

  constructor() {
    super()
    for (const uid of ['ann', 'bob']) this.connect(uid)
    this.change('ann', 'create', { users: ['bob', 'cy'] })
    for (let n = 0; n < 3; n++) this.chat()
  }

  chat(): void {
    const { APPEND: message, HISTORY_READ: read } = packetSamples
    for (const session of [message.session, this.session]) {
      for (const uid of ['ann', 'bob']) {
        this.#post({
          kind: 'APPEND',
          payload: { ...message, session, uid, clientMsgId: ++this.#sent }
        })
        this.#post({
          kind: 'HISTORY_READ',
          payload: { ...read, session, uid, from: 1, copy: true }
        })
      }
    }
    this.pass(20)
  }

  /** Sends one request of each kind. @returns the refusals, as `KIND CODE`. */
  askAll(): string[] {
    const kinds = new Map(requests.map(request => [this.#post(request), request.kind]))
    this.pass(50)
    return this.outside.flatMap(({ packet }) => {
      const kind = packet.bootId === 5_000 ? kinds.get(packet.sequence) : undefined
      return kind !== undefined && packet.kind === 'ERROR' ? `${kind} ${codeOf(packet)}` : []
    })
  }

  #post(request: Pick<(typeof requests)[number], 'kind' | 'payload'>): number {
    const { kind, payload } = request
    const key = hasRouting(request, 'explicit')
      ? 'ann'
      : routingKeyFor(kind as never, payload as never)!
    const { endpoint } = this.leader(this.view.owner(this.view.slotOf(key))!.setId)
    return this.post(endpoint, kind, payload, this.routedBy(key), 'client/a')
  }

  /** A row of the kind. If the requests have made none, a recorded one is added to a set. */
  rowOf(kind: string): { setId: string; key: string } {
    for (const { setId, disk } of this.nodes.values()) {
      const key = [...disk.rows.keys()].find(key => kindOfRow(key) === kind)
      if (key !== undefined) return { setId, key }
    }
    const [key, value] = recordedRows.find(([key]) => kindOfRow(key) === kind)!
    const { setId } = this.view.owner(this.slotOfRow(key))!
    for (const id of [1, 2]) this.node(setId, id).disk.rows.set(key, value)
    return { setId, key }
  }

  slotOfRow(key: string): number {
    return key.startsWith(groupPrefix) ? this.view.slotOf('ann') : slotRowName(key).slot % 64
  }
}

const cases = rowKinds.flatMap(kind =>
  Object.keys(damages).map(it => [kind, it as Damage] as const)
)
const usualRefusals = new World().askAll()

it.each(sample(cases, 37))('no process ends if a row of the kind %s is %s', (kind, damage) => {
  const world = new World()
  const { setId, key } = world.rowOf(kind)
  const changes = damages[damage](key, world.leader(setId).disk.rows)
  for (const { replica } of world.nodes.values()) replica.damaged = []
  world.groups.get(setId)!.lead(0)
  for (const id of [1, 2]) world.node(setId, id).replica.tamper(changes)
  world.lead(setId, 1)

  const refusals = world.askAll()
  world.chat()
  for (const { router } of world.nodes.values()) {
    for (const report of ['status', 'history', 'sinks', 'deletions', 'missingSlots'] as const) {
      router[report]()
    }
  }
  const table = world.view.table!
  const slot = world.slotOfRow(key)
  const to = world.view.owner(slot)!.setId === 's1' ? 's2' : 's1'
  const epoch = table.epoch + 1
  world.adopt(compileTable({ ...table, epoch, moves: [{ slot, to, epoch }] }))
  world.pass(400)

  if (damage !== 'garbled') return
  const blamingCaller = refusals.filter(refusal => /BAD_|ROW_VERSION/.test(refusal))
  expect(blamingCaller.filter(refusal => !usualRefusals.includes(refusal))).toEqual([])
  const blamed = world.node(setId, 1).replica.damaged!.map(damagedKey)
  expect(blamed.filter(other => other !== key)).toEqual([])
})
