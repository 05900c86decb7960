import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { answer, type LeaderHint, type Packet } from '@ringset/protocol/packets'
import { RouteClient } from '@ringset/route-client'
import type { TableView } from '@ringset/routing-table'
import { expect } from 'vitest'
import type { RouteOptions } from '../../src/route-client/route-types.ts'
import { FakeRoleEnv } from './fake-role-env.ts'
import { oneSetTable } from './router-table.ts'

/** A route client with routers simulated by the test. */
export class RouteHarness {
  readonly env = new FakeRoleEnv('logic/l1', 77)
  view: TableView = oneSetTable(3)
  readonly client: RouteClient
  readonly results: (Packet | RingsetError)[] = []

  constructor(options: Partial<RouteOptions> = {}) {
    this.env.view = () => this.view
    this.client = new RouteClient(this.env, options)
  }

  append(deadlineMs = 5_000, slot = 5, uid = 'u'): void {
    const body = Buffer.from('hi')
    const message = { session: 's', uid, deviceId: 'd', clientMsgId: 1, type: 0, body }
    this.client.request({ slot }, 'APPEND', message, {
      deadlineMs,
      onDone: result => this.results.push(result)
    })
  }

  /** Packets since the last call, with their destinations. */
  take(): { to: string; packet: Packet }[] {
    return this.env.take()
  }

  /** The only packet since the last call. */
  one(): { to: string; packet: Packet } {
    const sent = this.take()
    expect(sent.map(({ to }) => to)).toHaveLength(1)
    return sent[0]!
  }

  pass(ms: number): void {
    for (const end = this.env.now + ms; this.env.now < end;) {
      this.env.now += 10
      this.client.tick()
    }
  }

  ok(sent: { to: string; packet: Packet }, term = 4): void {
    const payload = { msgid: 9, duplicate: false, atMs: 1 }
    this.client.onPacket(sent.to, answer(sent.packet, 'APPEND_OK', payload, term))
  }

  error(
    sent: { to: string; packet: Packet },
    code: ErrorCode,
    extra: { retryAfterMs?: number; hint?: LeaderHint } = {}
  ): void {
    const { retryAfterMs = 0, hint } = extra
    const payload = { code: errorCodes[code].number, text: code, retryAfterMs, hint }
    this.client.onPacket(sent.to, answer(sent.packet, 'ERROR', payload))
  }

  get code(): string | undefined {
    const [result] = this.results
    return result instanceof RingsetError ? result.code : undefined
  }
}

export const hint = (replicaId: number, term: number): LeaderHint => ({
  setId: 's1',
  replicaId,
  term
})
