import { type CallKind, callLimits } from '@ringset/protocol/features'
import { recordLimits } from '@ringset/protocol/packets'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { noticesOf } from './call-notices.ts'
import { applyEvent, type CallEvent, checkMs, infoOf, isBusyIn } from './call-rules.ts'
import type { StoredCall } from './records.ts'

const types = ['start', 'answer', 'decline', 'leave', 'report', 'remove', 'check'] as const
const media = { isMuted: false, video: 'camera', feed: 9_999 } as const

/** Simulates the calls in one place. Devices are named `UID:N`. */
class CallTarget {
  call: StoredCall | undefined
  nowMs = 1_800_000_000_000
  readonly #template
  #calls = 0

  constructor(kind: CallKind, server?: string, place = kind === 'pair' ? 'p2p/u0/u1' : 'group/g') {
    this.#template = { kind, server, place, hasVideo: false }
  }

  /** Returns the error code if the action is rejected. */
  act(type: (typeof types)[number], device = '', id = this.call?.id ?? ''): string | undefined {
    const uid = device.split(':')[0]!
    const call = { ...this.#template, id: `${++this.#calls}` }
    const event = {
      type,
      id,
      uid,
      uids: [uid],
      leg: device.slice(-12),
      call,
      media,
      isPeerBusy: false,
      hasFailed: false
    }
    try {
      this.call = applyEvent(this.call, event as CallEvent, this.nowMs)
      return undefined
    } catch (error) {
      expect(Object(error).code).toMatch(/^CALL_/)
      return Object(error).code
    }
  }

  /** Advances time, while the task runs and these devices send heartbeats. */
  pass(timeMs: number, ...devices: string[]): void {
    for (const endMs = this.nowMs + timeMs; this.nowMs < endMs;) {
      this.nowMs += checkMs
      for (const device of devices) this.act('report', device)
      this.act('check')
    }
  }

  get info() {
    return infoOf(this.call!, this.nowMs)
  }
}

it.each([
  ['pair', 2, 2],
  ['conference', 5, callLimits.directMembers]
] as const)('a %s keeps its rules in any order of events', async (kind, users, places) => {
  const step = fc.record({
    type: fc.constantFrom('start', ...types),
    user: fc.nat(users - 1),
    device: fc.nat(2),
    delayMs: fc.constantFrom(0, 0, 0, 100, 6_000, 19_000, 60_000),
    isLate: fc.constantFrom(false, false, true)
  })
  const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), steps => {
    const place = new CallTarget(kind)
    const winners = new Map<string, string>()
    const gone = new Set<string>()
    let earlierId = ''
    for (const { type, user, device, delayMs, isLate } of steps) {
      const before = place.call
      const name = `u${user}:${device}`
      place.nowMs += delayMs
      const refusal = place.act(type, name, isLate ? earlierId : undefined)
      const { call } = place
      if (call === undefined) continue
      const legs = call.members.map(({ leg }) => leg)
      expect(new Set(call.members.map(({ uid }) => uid)).size).toBe(legs.length)
      expect(legs.length).toBeLessThanOrEqual(places)
      expect(legs.length === 0).toBe(call.end !== undefined)
      expect(legs.filter(leg => gone.has(leg))).toEqual([])
      for (const { leg } of before?.members ?? []) if (!legs.includes(leg)) gone.add(leg)
      if (call.answeredAtMs !== undefined)
        expect(`${call.end?.reason}`).not.toMatch(/missed|declined/)
      if (type === 'answer' && !refusal && !before!.members.some(({ leg }) => leg === name)) {
        expect(winners.get(call.id)).toBeUndefined()
        winners.set(call.id, name)
      }
      if (before?.id === call.id) {
        if (before.end) expect(call).toEqual(before)
        expect(noticesOf(call).slice(0, noticesOf(before).length)).toEqual(noticesOf(before))
      } else if (before) {
        expect(before.end).toBeDefined()
        earlierId = before.id
      }
    }
    place.pass(callLimits.silenceMs + checkMs)
    expect(place.call?.members ?? []).toEqual([])
  })
  await fc.assert(property, { numRuns: 300 })
})

function talking(): CallTarget {
  const place = new CallTarget('pair')
  for (const device of ['u0:0', 'u1:0']) place.act('start', device)
  return place
}

it('crossing calls become one, which a late decline does not end', () => {
  const place = talking()
  expect([place.act('answer', 'u1:1'), place.act('decline', 'u1:1')]).toEqual([
    'CALL_OVER',
    undefined
  ])
  expect(place.info).toMatchObject({
    id: '1',
    state: 'active',
    members: [{ leg: 'u0:0' }, { leg: 'u1:0' }]
  })
})

it('a dead device keeps no one busy, and does not count for the duration', () => {
  const place = talking()
  place.pass(60_000, 'u0:0', 'u1:0')
  place.pass(15_000, 'u0:0')
  expect(['u0', 'u1'].map(uid => isBusyIn(place.call!, uid, place.nowMs))).toEqual([true, false])
  place.pass(30_000, 'u0:0')
  expect(place.info).toMatchObject({ reason: 'lost', durationMs: 60_000 })
})

it('an outage of the cluster ends no call, but its ringing', () => {
  const answered = talking()
  const ringing = new CallTarget('pair')
  ringing.act('start', 'u0:0')
  for (const place of [answered, ringing]) {
    place.nowMs += 600_000
    place.pass(20_000, 'u0:0')
  }
  expect([answered.info.state, ringing.info.reason]).toEqual(['active', 'missed'])
})

it('the largest conference fits its record', () => {
  const place = new CallTarget('conference', 's'.repeat(63), `group/${'%25'.repeat(64)}`)
  for (let i = 0; i < 4 * callLimits.members; i++) {
    const device = `${`${i % callLimits.members}`.padStart(64, 'u')}:${i}`
    for (const type of ['start', 'report'] as const) place.act(type, device)
  }
  expect(place.info.members).toHaveLength(callLimits.members)
  expect(JSON.stringify(place.call).length).toBeLessThan(recordLimits.valueBytes - 100)
})
