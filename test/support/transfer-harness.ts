import { type ClientScheme, type ErrorCode, errorCodes } from '@ringset/base'
import {
  answer,
  type HistoryPage,
  type KindName,
  type Packet,
  type Page,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import type { ProcessEntry } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import {
  defaultBalanceSettings,
  defaultTransferLimits,
  defaultTransferTimes,
  Transfer
} from '@ringset/transfer'
import { expect } from 'vitest'
import type { RequestRecord } from '../../src/protocol/handlers/request-record.ts'
import type { TokenClaim, TransferLimits } from '../../src/transfer/transfer-options.ts'
import { FakeClientLinks } from './fake-client-links.ts'
import { imTable, uidIn } from './fake-im-table.ts'
import { FakeRoleEnv } from './fake-role-env.ts'

interface FromTransfer<K extends KindName> {
  readonly to: string
  readonly packet: Packet<K>
}

/** A gateway `t1` of set `s1` on node `n1`. The test simulates clients, logics and the router. */
export class TransferHarness {
  /** Whether the set answers RENEW while time passes. */
  renewsLease = true
  readonly env = new FakeRoleEnv('transfer/t1', 55)
  readonly links = new FakeClientLinks()
  readonly balance = { ...defaultBalanceSettings }
  readonly records: RequestRecord[] = []
  view = imTable(2)
  readonly uid = uidIn(this.view, 's1')
  readonly foreigner = uidIn(this.view, 's2')
  /** Changes apply at once, like those of cluster-wide settings. */
  readonly limits: { -readonly [K in keyof TransferLimits]: TransferLimits[K] }
  readonly transfer: Transfer
  #lastConnId = 0

  constructor(limits: Partial<TransferLimits> = {}) {
    this.env.view = () => this.view
    this.limits = { ...defaultTransferLimits, ...limits }
    this.transfer = new Transfer(this.env, this.links, token => this.#verify(token), {
      id: 't1',
      setId: 's1',
      nodeId: 'n1',
      address: '127.0.0.1:7001',
      clientAddresses: ['tcp://127.0.0.1:7050'],
      version: '1',
      arbiters: [],
      hashApiKey: key => key.padStart(64, '0'),
      recordRequest: record => this.records.push(record),
      balance: this.balance,
      limits: this.limits,
      times: { ...defaultTransferTimes, heartbeatMinMs: 1_000, heartbeatMaxMs: 60_000 }
    })
    this.transfer.start()
  }

  /** A token is `UID`, `UID|EXPIRY` or `UID|EXPIRY|ISSUED`. */
  #verify(token: string): TokenClaim | ErrorCode {
    const [uid = '', expiry = 'Infinity', issued = '1'] = token.split('|')
    if (uid === 'bad') return 'BAD_TOKEN'
    return this.env.now >= Number(expiry)
      ? 'TOKEN_EXPIRED'
      : {
          uid,
          issuedAtMs: Number(issued),
          expiresAtMs: Number(expiry) + this.env.wallMs() - this.env.now
        }
  }

  open(scheme: ClientScheme = 'tcp'): number {
    this.transfer.onClientOpen(++this.#lastConnId, scheme)
    return this.#lastConnId
  }

  client(connId: number, sent: Packet): void {
    this.transfer.onClientPacket(connId, sent)
    this.transfer.flush()
  }

  connect(connId: number, uid = this.uid, deviceId = 'phone', connSeq = 1): void {
    const connect = { token: uid, deviceId, class: 'mobile' as const, sdkVersion: '1', connSeq }
    this.client(connId, packet('CONNECT', connect))
  }

  /** A connection that got CONNECTED. */
  online(uid = this.uid, deviceId = 'phone', connSeq = 1, scheme: ClientScheme = 'tcp'): number {
    const connId = this.open(scheme)
    this.connect(connId, uid, deviceId, connSeq)
    for (const open of this.take('REGISTER'))
      this.reply(open, 'REGISTER_OK', { newerConnSeq: 0, position: { slotEpoch: 1, index: 5 } })
    expect(this.links.take(connId, 'CONNECTED')).toHaveLength(1)
    expect(this.links.take(connId, 'GATEWAYS')).toHaveLength(1)
    return connId
  }

  /** Returns and removes the packets of a kind to other processes. */
  take<K extends KindName>(kind: K): FromTransfer<K>[] {
    const taken = this.env.sent.filter(({ packet: one }) => one.kind === kind)
    for (const packet of taken) this.env.sent.splice(this.env.sent.indexOf(packet), 1)
    return taken as unknown as FromTransfer<K>[]
  }

  reply<K extends KindName>(
    request: FromTransfer<KindName>,
    kind: K,
    payload: PayloadOf<K>,
    workBytes = 0
  ): void {
    this.transfer.onPacket(request.to, answer(request.packet, kind, payload, 0, workBytes))
    this.transfer.flush()
  }

  refuse(request: FromTransfer<KindName>, code: ErrorCode, retryAfterMs = 0): void {
    const payload = { code: errorCodes[code].number, text: '', retryAfterMs, hint: undefined }
    this.reply(request, 'ERROR', payload)
  }

  send(connId: number, sequence = 1, body = Buffer.from('hi'), session = 'p2p/a/b'): void {
    const send = { clientMsgId: sequence, session, type: 0, body }
    this.client(connId, packet('SEND', send, { bootId: 9, sequence }))
  }

  deliver(connIds: number[], pages: Page[], transferBootId = this.transfer.transferBootId): void {
    const items = pages.map(page => ({ connIds, page }))
    this.transfer.onPacket('router/s1/1', packet('DELIVER', { transferBootId, items }))
    this.transfer.flush()
  }

  /** Advances time. The router grants every lease. */
  pass(ms: number): void {
    for (const end = this.env.now + ms; this.env.now < end;) {
      this.env.now += 10
      this.transfer.tick()
      for (const renew of this.take('RENEW')) {
        if (this.renewsLease) this.reply(renew, 'RENEW_OK', { leaseMs: 3_000 })
      }
      this.take('ANNOUNCE')
      this.transfer.flush()
    }
  }
}

export const otherAddress = 'tcp://127.0.0.1:7060'

/** Gateway t1 with another gateway t9 in its set. */
export class PairHarness extends TransferHarness {
  constructor() {
    super()
    this.neighbour('up')
  }

  neighbour(state: ProcessEntry['state'], clientAddresses = [otherAddress]): void {
    const table = this.view.table!
    const sets = table.sets.map(set => {
      if (set.id !== 's1') return set
      const own = set.transfers.find(({ id }) => id === 't1')!
      const other = { ...own, id: 't9', nodeId: 'n9', state, clientAddresses }
      return { ...set, transfers: [own, other] }
    })
    this.view = compileTable({ ...table, epoch: table.epoch + 1, sets })
    this.transfer.onTable()
  }

  asked(connIds: readonly number[]): number[] {
    return connIds.filter(connId => this.links.take(connId, 'RECONNECT').length > 0)
  }

  lastAnnounced(): boolean | undefined {
    this.transfer.tick()
    return this.take('ANNOUNCE').at(-1)?.packet.payload.stopping
  }
}

/** Messages `from` to `to` of a session. */
export const page = (session: string, from: number, to: number): HistoryPage => ({
  session,
  first: 1,
  latest: to,
  stale: false,
  messages: Array.from({ length: to - from + 1 }, (_, i) => ({
    msgid: from + i,
    from: 'a',
    deviceId: 'x',
    clientMsgId: from + i,
    type: 0,
    atMs: 1,
    body: Buffer.from('hello')
  }))
})
