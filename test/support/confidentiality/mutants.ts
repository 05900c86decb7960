/*
 * Planted leaks, which the confidentiality test must report. Each wraps a method in a node that
 * runs from the sources. test/long/confidentiality-mutants.test.ts runs them.
 */

import { RingsetError } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import { decodeBody, encodeBody, type MessageRef } from '@ringset/protocol/content'
import type { PayloadOf } from '@ringset/protocol/packets'
import { RouteClient } from '@ringset/route-client'
import { Guests, UserGateway } from '@ringset/services/foundation'
import { GuestScopes } from '@ringset/services/routes'
import { Erasures } from '../../../src/router/modules/erasure/state/erasures.ts'
import { AccessChecks } from '../../../src/transfer/connections/access-checks.ts'

interface LeakMutant {
  /** Selects the tests that cause the leak and find it, by their titles. */
  readonly tests: string
  /** The leak as the test must report it. Any other failure does not count. */
  readonly report: RegExp
  plant(): void
}

export const leakMutants: Readonly<Record<string, LeakMutant>> = {
  'a reminder quotes its message': {
    tests: 'no outsider|no delayed effect',
    report: /a non-member gets by .*: late text in acme.closed/,
    plant: quoteInReminders
  },
  'a scheduled message is authorised only when it is stored': {
    tests: 'no delayed effect',
    report: /the owner gets by .*: early scheduled message of a removed guest/,
    plant() {
      const { admit } = UserGateway.prototype
      UserGateway.prototype.admit = async function (uid, request) {
        const isScheduled = request.kind === 'APPEND' && request.payload.header?.permit
        return isScheduled ? request : await admit.call(this, uid, request)
      }
    }
  },
  'a gateway never checks a connection again': {
    tests: 'an open connection',
    report: /a removed guest gets by tcp: presence/,
    plant() {
      AccessChecks.prototype.confirm = () => {}
    }
  },
  'an erasure leaves no tombstone': {
    tests: 'no outsider',
    report: /a guest with the name of an erased member gets by .*: early title/,
    plant() {
      Erasures.prototype.finishedAtMs = () => 0
    }
  },
  'a user without an address counts as not invited': {
    tests: 'withholding the address',
    report: /expected 'reads general' to be 'NOT_ADMITTED'/,
    plant() {
      Guests.prototype.hasInvitations = async () => false
    }
  },
  'a guest never expires': {
    tests: 'an open connection',
    report: /an expired guest gets by .*: late text/,
    plant() {
      const { create } = Guests.prototype
      Guests.prototype.create = function (uid, guest, mayBeLost) {
        return create.call(this, uid, { ...guest, untilMs: 0 }, mayBeLost)
      }
    }
  },
  'a profile stays visible to a guest who has seen it': {
    tests: 'no outsider',
    report: /a removed guest gets by .*: early status/,
    plant() {
      const { isVisible } = GuestScopes.prototype
      const seen = new Set<string>()
      GuestScopes.prototype.isVisible = async function (viewer, uid) {
        if (await isVisible.call(this, viewer, uid)) seen.add(`${viewer} ${uid}`)
        return seen.has(`${viewer} ${uid}`)
      }
    }
  }
}

/** Reads the message of a reminder with the permissions of a back end, and sends its text. */
function quoteInReminders(): void {
  const { request } = RouteClient.prototype
  RouteClient.prototype.request = function (target, kind, payload, options) {
    const send = (fields = {}) =>
      request.bind(this)(target, kind, { ...payload, ...fields }, options)
    const append = payload as PayloadOf<'APPEND'>
    if (kind !== 'APPEND' || !append.header?.reminder) return send()
    const { session, msgid } = decodeBody(append).content.fields as Partial<MessageRef>
    if (session === undefined || msgid === undefined) return send()
    const range = { uid: '', session, from: msgid, limit: 1, copy: false }
    this.request({ key: parseSession(session).routingKey }, 'HISTORY_READ', range, {
      deadlineMs: 10_000,
      onDone(result) {
        const [message] = result instanceof RingsetError ? [] : result.payload.messages
        send(message && encodeBody(`> ${decodeBody(message).content.text}`, 'quote'))
      }
    })
  }
}
