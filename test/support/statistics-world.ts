import { errorCodeOf, RingsetError, timeUnits } from '@ringset/base'
import { transferEndpoint } from '@ringset/protocol'
import { dayOf, partitionOf } from '@ringset/protocol/features'
import type { KindName, PayloadOf } from '@ringset/protocol/packets'
import { keyInSet, setsOfPrefix } from '@ringset/route-client'
import type { RoutingTable, TableView } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { Records } from '@ringset/services/records'
import { withTenant } from '../../src/arbiter/tenants.ts'
import { StatisticsRecorder } from '../../src/features/statistics/recorder.ts'
import { readStatistics, type StatisticsQuery } from '../../src/features/statistics/statistics.ts'
import { route } from './router-entries.ts'
import { appendPayload, RouterWorld, type WorldNode } from './router-world.ts'

/** Real routers with their recorders, under a clock that the test moves. */
export class StatisticsWorld {
  readonly routers: RouterWorld
  readonly records: Records
  /** These sets neither answer nor record. */
  readonly down = new Set<string>()
  /** Set → the size that its database reports. */
  readonly databaseBytes = new Map<string, number>()
  readonly firstDay: number
  /** The connected users, each with its set and the number of its connection. */
  readonly #online = new Map<string, { setId: string; connSeq: number }>()
  readonly #recorders = new Map<WorldNode, StatisticsRecorder>()
  #sequence = 0

  constructor(view: TableView) {
    const setIds = view.table!.sets.map(({ id }) => id)
    const limits = { newConversationsPerHour: 0 }
    this.routers = new RouterWorld(view, setIds, { limits, transferLeaseMs: timeUnits.y })
    this.routers.pass(200)
    this.firstDay = dayOf(this.#wallMs()) + 1
    this.records = new Records({
      call: (owner, kind, payload) => this.#call(this.setOf(owner), kind, payload, owner),
      wallMs: () => this.#wallMs(),
      sets: () => {
        const table = this.routers.view.table!
        return {
          layout: Math.max(...table.runs.map(({ slotEpoch }) => slotEpoch)),
          ids: prefix => setsOfPrefix(table, prefix),
          ownerIn: setId => keyInSet(table, setId)!,
          call: (setId, kind, payload) => this.#call(setId, kind, payload)
        }
      }
    })
    this.setClock(0, 0)
    this.restartRecorders()
  }

  /** Replaces the recorders by new ones, which know nothing of earlier saves. */
  restartRecorders(): void {
    for (const node of this.routers.nodes.values()) {
      const { setId, replica, router } = node
      const recorder = new StatisticsRecorder({
        setId,
        records: this.records,
        figures: router.figures(),
        scan: (id, request) => this.#call(id, 'RECORDS_SCAN', request),
        table: () => this.routers.view,
        ledTerm: () => (replica.leading() ? replica.term() : 0),
        databaseBytes: async () => this.databaseBytes.get(setId) ?? 0
      })
      this.#recorders.set(node, recorder)
    }
  }

  setOf(name: string): string {
    const { view } = this.routers
    return view.owner(view.slotOf(name))!.setId
  }

  /** @param day from 0 for `firstDay`. */
  setClock(day: number, hour: number): void {
    const stepMs = (this.firstDay + day) * timeUnits.d + hour * timeUnits.h - this.#wallMs()
    for (const { env } of this.routers.nodes.values()) env.aheadMs += stepMs
  }

  addTenant(id: string, prefix: string): void {
    const table = this.routers.view.table!
    const epoch = table.epoch + 1
    const next = withTenant(table, { id, prefix }, epoch) as RoutingTable
    this.routers.adopt(compileTable({ ...next, epoch }))
    this.routers.pass(500)
  }

  failOver(setId: string): void {
    this.routers.lead(setId, (this.routers.leader(setId).replicaId % 3) + 1)
  }

  connect(uid: string): void {
    const connection = { setId: this.setOf(uid), connSeq: ++this.#sequence }
    this.#online.set(uid, connection)
    const payload = { uid, route: routeOf(connection), issuedAtMs: 1 }
    this.#ask(connection.setId, 'REGISTER', payload, uid, 'logic/l1')
  }

  disconnect(uid: string): void {
    const connection = this.#online.get(uid)!
    this.#online.delete(uid)
    this.#ask(connection.setId, 'UNREGISTER', { uid, route: routeOf(connection) }, uid, 'logic/l1')
  }

  /** The request that the heartbeat of a device causes, or the webhook of a bot. */
  sync(uid: string, from: 'logic/l1' | 'control/n1'): void {
    const payload = { uid, share: 0, cursors: [], fromNewest: false, skip: 0 }
    this.#ask(this.setOf(uid), 'SYNC', payload, uid, from)
  }

  /** Sends a message to the notes of a user. @returns a function that retries the request. */
  send(uid: string): () => void {
    const payload = appendPayload(uid, uid, ++this.#sequence)
    const attempt = (): void => void this.#ask(this.setOf(uid), 'APPEND', payload, uid, 'logic/l1')
    attempt()
    return attempt
  }

  /** Lets the gateways renew their leases and the recorders run, as if a few seconds had passed. */
  async idle(): Promise<void> {
    for (let second = 0; second < 3; second++) {
      for (const setId of this.routers.groups.keys()) if (!this.down.has(setId)) this.#renew(setId)
      for (const [{ setId }, recorder] of this.#recorders) {
        if (!this.down.has(setId)) await recorder.check()
      }
    }
  }

  /** The days from `firstDay` to today. */
  read(filter: Pick<StatisticsQuery, 'setId' | 'tenant' | 'restoredDay'> = {}) {
    const today = dayOf(this.#wallMs())
    return readStatistics(this.records, {
      firstDay: this.firstDay,
      lastDay: today,
      today,
      ...filter
    })
  }

  #renew(setId: string): void {
    const here = [...this.#online].filter(([, one]) => one.setId === setId)
    const all = here.map(([uid]) => partitionOf(uid, this.routers.view.table!))
    const partitions = [...new Set(all)].map(partition => {
      return { partition, connections: all.filter(one => one === partition).length }
    })
    const { transferId, transferBootId } = routeOf({ setId, connSeq: 0 })
    const lease = { transferId, transferBootId, connections: here.length, partitions }
    this.#ask(setId, 'RENEW', lease, undefined, transferEndpoint(transferId))
  }

  #wallMs(): number {
    return this.routers.node('s1', 1).env.wallMs()
  }

  async #call<K extends KindName>(setId: string, kind: K, payload: PayloadOf<K>, owner?: string) {
    return this.#ask(setId, kind, payload, owner, 'control/n1') as never
  }

  #ask<K extends KindName>(
    setId: string,
    kind: K,
    payload: PayloadOf<K>,
    name: string | undefined,
    from: string
  ): unknown {
    if (this.down.has(setId)) throw new RingsetError('SET_UNAVAILABLE')
    const { routers } = this
    const header = name === undefined ? {} : routers.routedBy(name)
    const answer = routers.ask(routers.leader(setId).endpoint, kind, payload, header, from)
    routers.outside = []
    if (answer.kind === 'ERROR') throw new RingsetError(errorCodeOf(answer.payload.code))
    return answer.payload
  }
}

const routeOf = ({ setId, connSeq }: { setId: string; connSeq: number }) =>
  route({ transferId: `t-${setId}`, connId: connSeq, connSeq })
