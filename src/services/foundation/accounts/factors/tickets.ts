import { randomBytes } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { readUid } from '@ringset/protocol'
import { accountRecords, type StoredTicket, type TicketFacts } from '@ringset/protocol/records'
import type { Collection, Item } from '../../records/collection.ts'
import type { Records } from '../../records/records.ts'
import { hashOf } from '../../sign-in/guesses/known-sources.ts'
import { newTotpSecret } from './codes.ts'

/**
 * @limit Sign-in and profiles: time allowed between the password and the second factor (ms) →
 * `TICKET_EXPIRED`
 */
const ticketMs = 900_000
/** How long a sign-in that uses a ticket can be retried. */
const repeatMs = 120_000
const endedAtOnce = 16

export type Ticket = Item<StoredTicket>

const randomText = (): string => randomBytes(24).toString('base64url')

/** A ticket proves that its bearer has entered the password. Methods reject with TICKET_EXPIRED. */
export class Tickets {
  readonly #tickets: Collection<StoredTicket>

  constructor(records: Records) {
    this.#tickets = records.collection(accountRecords.ticket)
  }

  /** Issues a ticket and resolves with its secret. Only the secret's hash is stored. */
  async issue(uid: string, given: TicketFacts): Promise<string> {
    const secret = `${Buffer.from(uid).toString('base64url')}.${randomText()}`
    const value = {
      ...given,
      epoch: randomText(),
      challenge: randomText(),
      totpSecret: newTotpSecret()
    }
    await this.#tickets.put(uid, hashOf(secret), value, { dueAtMs: given.issuedAtMs + ticketMs })
    return secret
  }

  /** @param attempt allows reopening a ticket that `end` consumed with the same value. */
  async open(secret: string, attempt = ''): Promise<Ticket> {
    const uid = readUid(secret.split('.')[0]!)
    const ticket = (uid && (await this.#tickets.get(uid, hashOf(secret)))) || expired()
    const { finishedBy = hashOf(attempt) } = ticket.value
    return finishedBy === hashOf(attempt) ? ticket : expired()
  }

  /**
   * Also replaces the challenge and the authenticator app secret, so that neither is used twice.
   */
  async advance(
    { owner, key, value, version, dueAtMs }: Ticket,
    epoch = value.epoch
  ): Promise<void> {
    const next = { ...value, epoch, challenge: randomText(), totpSecret: newTotpSecret() }
    if (!(await this.#tickets.put(owner, key, next, { version, dueAtMs }))) expired()
  }

  /**
   * Consumes a ticket; returns false if it was already consumed or changed. With `attempt`, the
   * ticket stays for a retry.
   */
  async end(
    { owner, key, value, version, dueAtMs }: Ticket,
    signInId: number,
    wallMs: number,
    attempt?: string
  ): Promise<boolean> {
    if (attempt === undefined) return await this.#tickets.delete(owner, key, version)
    const finished = { ...value, finishedBy: hashOf(attempt), finishedAs: signInId }
    const options = { version, dueAtMs: Math.min(dueAtMs, Math.ceil(wallMs) + repeatMs) }
    return !!(await this.#tickets.put(owner, key, finished, options))
  }

  async endAll(uid: string, except?: Ticket): Promise<void> {
    const keys: string[] = []
    for await (const { key } of this.#tickets.all(uid)) if (key !== except?.key) keys.push(key)
    while (keys.length > 0) {
      await Promise.all(keys.splice(0, endedAtOnce).map(key => this.#tickets.delete(uid, key)))
    }
  }
}

export function expired(): never {
  throw new RingsetError('TICKET_EXPIRED')
}
