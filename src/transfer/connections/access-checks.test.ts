import type { ErrorCode } from '@ringset/base'
import { type KindName, packet } from '@ringset/protocol/packets'
import { kindsOfUsers } from '@ringset/test/support/access-probes.ts'
import { packetSamples } from '@ringset/test/support/packet-samples.ts'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

/** A gateway whose set answers queries, and announces no change. All users are online. */
class Gateway extends TransferHarness {
  isGuest = false
  isInScope = true
  isContact = true
  refusal: ErrorCode | undefined
  questions = 0
  #sequence = 0

  signIn(deviceId: string, token = this.uid): number {
    const connId = this.open()
    this.connect(connId, token, deviceId)
    const guest = this.isGuest ? 'active' : undefined
    this.reply(this.take('REGISTER')[0]!, 'REGISTER_OK', {
      newerConnSeq: 0,
      position: { slotEpoch: 1, index: 5 },
      guest
    })
    return connId
  }

  sendSample(connId: number, kind: KindName, fields = {}): void {
    const payload = { ...packetSamples[kind], uid: this.uid, ...fields }
    this.client(connId, packet(kind, payload as never, { bootId: 9, sequence: ++this.#sequence }))
    this.#answer()
  }

  /** Advances time, and calls `act` every 5 s. */
  run(ms: number, act = (): void => {}): void {
    for (let passedMs = 0; passedMs < ms; passedMs += 250) {
      if (passedMs % 5_000 === 0) act()
      this.pass(250)
      this.#answer()
    }
  }

  seesPresence(connId: number): boolean {
    const last = this.links.sent.findLast(
      sent => sent.connId === connId && sent.packet.kind === 'PRESENCE'
    )?.packet
    const isShown = last?.kind === 'PRESENCE' && last.payload.online.length > 0
    return isShown && !this.links.closed.has(connId)
  }

  #answer(): void {
    for (let sent = this.env.sent.shift(); sent; sent = this.env.sent.shift()) {
      const { kind, payload } = sent.packet
      if (kind === 'GUEST_SCOPE' || kind === 'CONTACTS') this.questions++
      if (kind === 'ONLINE') {
        this.reply(sent, 'ONLINE_OK', { online: [payload.uid, ...payload.others] })
      } else if (kind === 'ROOM_LEASE') {
        this.reply(sent, 'ROOM_LEASE_OK', { ...packetSamples.ROOM_LEASE_OK, messages: [] })
      } else if (this.refusal) this.refuse(sent, this.refusal)
      else if (kind === 'GUEST_SCOPE') {
        const writable = this.isInScope ? payload.sessions : []
        this.reply(sent, 'GUEST_SCOPE_OK', { isGuest: true, readable: [], writable, visible: [] })
      } else if (kind === 'CONTACTS') {
        const contacts = this.isContact ? payload.uids : []
        this.reply(sent, 'CONTACTS_OK', { contacts, visible: true, changes: 0 })
      } else this.refuse(sent, 'FORBIDDEN')
    }
  }
}

describe('presence ends in time, whatever the client sends', () => {
  it.each<[cause: string, isGuest: boolean, withinMs: number, change: Partial<Gateway>]>([
    ['a guest loses the common group', true, 10_000, { isInScope: false }],
    ['a guest expires', true, 10_000, { refusal: 'BANNED' }],
    ['a guest is blocked', true, 10_000, { isContact: false }],
    ['the set of a guest is overloaded', true, 20_000, { refusal: 'OVERLOADED' }],
    ['a user is blocked, or team presence ends', false, 300_000, { isContact: false }],
    ['a user is banned', false, 300_000, { refusal: 'BANNED' }],
    ['a user is signed out', false, 300_000, { refusal: 'TOKEN_REVOKED' }]
  ])('%s', (_, isGuest, withinMs, change) => {
    const gateway = Object.assign(new Gateway(), { isGuest })
    const clients = (['nothing', ...kindsOfUsers()] as const).map(kind => {
      const connId = gateway.signIn(kind)
      gateway.sendSample(connId, 'WATCH')
      return { kind, connId }
    })
    const act = (): void => {
      for (const { kind, connId } of clients) {
        if (kind !== 'nothing') gateway.sendSample(connId, kind)
      }
    }
    const seeing = () => clients.filter(({ connId }) => gateway.seesPresence(connId))
    gateway.run(21_000, act)
    expect(seeing()).toEqual(clients)
    Object.assign(gateway, change)
    gateway.run(withinMs, act)
    expect(seeing().map(({ kind }) => kind)).toEqual([])
  })
})

it('presence returns when the set answers again', () => {
  const gateway = Object.assign(new Gateway(), { isGuest: true })
  const connId = gateway.signIn('phone')
  gateway.sendSample(connId, 'WATCH')
  gateway.refusal = 'SET_UNAVAILABLE'
  gateway.run(21_000)
  expect(gateway.seesPresence(connId)).toBe(false)
  gateway.refusal = undefined
  gateway.run(10_000)
  expect(gateway.seesPresence(connId)).toBe(true)
})

it('an expired guest without subscriptions is disconnected', () => {
  const gateway = Object.assign(new Gateway(), { isGuest: true })
  const connId = gateway.signIn('phone')
  gateway.refusal = 'BANNED'
  gateway.run(10_500)
  expect(gateway.links.closed.get(connId)).toBe('BANNED')
})

it('a banned listener of a room is disconnected', () => {
  const gateway = new Gateway()
  const connId = gateway.signIn('phone')
  gateway.sendSample(connId, 'ROOM_JOIN')
  gateway.refusal = 'BANNED'
  gateway.run(300_500, () => gateway.sendSample(connId, 'HURRY'))
  expect(gateway.links.closed.get(connId)).toBe('BANNED')
})

it('a revoked token does not extend a connection', () => {
  const gateway = new Gateway()
  const connId = gateway.signIn('phone', `${gateway.uid}|60000`)
  gateway.sendSample(connId, 'TOKEN', { token: `${gateway.uid}|9000000|7` })
  gateway.pass(500)
  const [check] = gateway.take('CONTACTS')
  expect(check?.packet.payload.issuedAtMs).toBe(7)
  gateway.refuse(check!, 'TOKEN_REVOKED')
  expect(gateway.links.closed.get(connId)).toBe('TOKEN_REVOKED')
})

it('a user pays for one check in five minutes, and for none without a subscription', () => {
  const gateway = new Gateway()
  const connIds = [gateway.signIn('watching'), gateway.signIn('plain')]
  gateway.sendSample(connIds[0]!, 'WATCH')
  gateway.questions = 0
  gateway.run(650_000, () => {
    for (const connId of connIds) gateway.sendSample(connId, 'HURRY')
  })
  expect(gateway.questions).toBe(2)
  expect(gateway.links.charged).toHaveLength(2)
})
