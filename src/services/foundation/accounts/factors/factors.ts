import { RingsetError } from '@ringset/base'
import {
  type Account,
  accountRecords,
  type Factor,
  type FactorSecrets,
  type TicketFacts
} from '@ringset/protocol/records'
import type { Caller } from '../../callers/callers.ts'
import type { Collection } from '../../records/collection.ts'
import type { EntryContext } from '../../routes/service.ts'
import { deviceNameOf } from '../../sign-in/device-name.ts'
import type { DeviceRequest } from '../../sign-in/devices.ts'
import { hashOf } from '../../sign-in/guesses/known-sources.ts'
import type { Accounts, BuiltInOptions } from '../accounts.ts'
import {
  afterCode,
  afterWrongCode,
  isTotpCode,
  newRecoveryCodes,
  skewedStep,
  totpStep,
  totpUri
} from './codes.ts'
import { passkeyOptions, verifyNewPasskey, verifyPasskey } from './passkeys.ts'
import { expired, type Ticket, Tickets } from './tickets.ts'

/** @limit Sign-in and profiles: second factors per account → `BAD_REQUEST` */
const factorsMax = 8
/** A fixed id, because an account can have only one authenticator app. */
const totpId = 'totp'

/** A plain code, or the response of `navigator.credentials`. */
type Proof = { readonly code: string } | { readonly passkey: { readonly id: string } }

/** One request with a valid ticket. */
export interface Step {
  readonly uid: string
  readonly ticket: Ticket
  readonly account: Account
  readonly request: DeviceRequest & { readonly headers: { readonly origin?: string | undefined } }
}

/**
 * The second factors of built-in accounts. When a second factor is required, a correct password
 * yields only a short-lived ticket. A weaker token would have to be refused by every port.
 */
export class Factors {
  readonly tickets: Tickets
  readonly #context: EntryContext
  readonly #accounts: Accounts
  readonly #options: BuiltInOptions
  /** The epoch of the factors that each sign-in has verified. */
  readonly #proofs: Collection<string>

  constructor(context: EntryContext, accounts: Accounts, options: BuiltInOptions) {
    const { records, signIns, callers } = context
    this.#context = context
    this.#accounts = accounts
    this.#options = options
    this.tickets = new Tickets(records)
    this.#proofs = records.collection(accountRecords.factorProof)
    signIns.onEnd(async ({ uid, signInId }) => void (await this.#proofs.delete(uid, `${signInId}`)))
    signIns.onCancelPending(uid => this.tickets.endAll(uid))
    callers.setCondition(caller => this.#mayContinue(caller))
  }

  /** Whether the user needs a second factor to sign in. */
  isNeeded(uid: string, account: Account | undefined): boolean {
    return account?.factorSecrets !== undefined || this.#isRequired(uid, account)
  }

  /** Rejects with SECOND_FACTOR_REQUIRED, which carries a ticket, if the password is not enough. */
  async demand(
    uid: string,
    account: Account,
    facts: Omit<TicketFacts, 'passwordHash'>
  ): Promise<void> {
    if (!this.isNeeded(uid, account)) return
    await this.#context.callers.check({ uid, signInId: facts.issuedAtMs })
    const ticket = await this.tickets.issue(uid, { ...facts, passwordHash: account.passwordHash! })
    throw new RingsetError('SECOND_FACTOR_REQUIRED', undefined, { ticket })
  }

  /** Rejects with TICKET_EXPIRED, including after a new password, a sign-out, a ban or a leak. */
  async open(secret: string, request: Step['request'], attempt?: string): Promise<Step> {
    const ticket = await this.tickets.open(secret, attempt)
    const { owner: uid, value } = ticket
    const signInId = value.signInId ?? value.issuedAtMs
    const account = await this.#accounts.get(uid)
    const { keyStamp } = account ?? {}
    if (await this.#context.callers.hasEnded({ uid, signInId, keyStamp })) expired()
    return { uid, ticket, request, account: withPassword(account, ticket) }
  }

  async state({ uid, ticket, account, request }: Step) {
    const { challenge, totpSecret: secret } = ticket.value
    const { factors = [], factorSecrets } = account
    const passkeys = await Promise.all(
      factors.map(({ id }) => this.#accounts.passkeys.get(uid, id))
    )
    const known = passkeys.flatMap(item => item?.value ?? [])
    return {
      uid,
      factors,
      needsProof: !mayChange(account, ticket),
      isRequired: this.#isRequired(uid, account),
      recoveryCodesLeft: factorSecrets?.recovery.length ?? 0,
      totp: { secret, uri: totpUri(secret, this.#options.cluster, account.userName ?? uid) },
      passkeyOrigins: [...new Set(known.map(({ origin }) => origin))],
      ...passkeyOptions(account.userName ?? uid, request.headers.origin ?? '', challenge, known)
    }
  }

  /** Rejects with SECOND_FACTOR_REFUSED and CODES_PAUSED. */
  async prove(step: Step, proof: Proof): Promise<void> {
    const { uid, ticket, account, request } = step
    const { epoch } = account.factorSecrets ?? refuse()
    const kind = 'passkey' in proof ? 'passkey' : isTotpCode(proof.code) ? 'totp' : 'recovery'
    const facts = { uid, kind, address: request.ip }
    try {
      if ('code' in proof) await this.#useCode(step, proof.code)
      else {
        const id = passkeyId(proof.passkey)
        if (!account.factors?.some(factor => factor.id === id)) refuse()
        await this.#accounts.passkeys.update(uid, id, passkey =>
          verifyPasskey(proof.passkey, passkey, ticket.value.challenge)
        )
      }
    } catch (error) {
      const isRefused = error instanceof RingsetError && error.code === 'SECOND_FACTOR_REFUSED'
      if (isRefused) this.#options.log.info('second_factor_refused', facts)
      throw error
    }
    await this.tickets.advance(ticket, epoch)
    this.#options.log.info('second_factor_proved', facts)
  }

  /**
   * Adds a factor. If it is the first, signs out the other devices and resolves with the recovery
   * codes.
   */
  async add(step: Step, proof: Proof): Promise<string[]> {
    const { uid, ticket, account } = step
    const { epoch, signInId = 0 } = ticket.value
    requireProof(account, ticket)
    const { factor, totp, passkey } = await this.#newFactor(step, proof)
    withFactor(account, factor)
    await this.tickets.advance(ticket)
    if (passkey) await this.#accounts.passkeys.put(uid, factor.id, passkey)
    const isFirst = account.factorSecrets === undefined
    if (isFirst && signInId > 0) {
      // Keep the sign-in but withdraw its role, because its secret may have been copied before the
      // factor was added.
      await this.#context.devices.withdrawRole({ uid, signInId })
      await this.noteProof({ uid, signInId }, epoch)
    }
    const { codes, hashes: recovery } = newRecoveryCodes()
    const { factorSecrets } = await this.#change(step, `add-${factor.kind}`, before => {
      const secrets = before.factorSecrets ?? { epoch, recovery, wrongCodes: 0, pausedUntilMs: 0 }
      return { ...withFactor(before, factor), factorSecrets: { ...secrets, ...(totp && { totp }) } }
    })
    if (factorSecrets?.recovery !== recovery) return []
    // Tolerate a failure here, because the user must still get the recovery codes. `#mayContinue`
    // then revokes these sign-ins.
    await this.#context.devices
      .signOut({ uid, signInId }, ({ id }) => id !== signInId)
      .catch(() => {})
    return codes
  }

  /** Rejects with FORBIDDEN if this is the last factor and a second factor is required. */
  async remove(step: Step, id: string): Promise<void> {
    await this.#change(step, id === totpId ? 'remove-totp' : 'remove-passkey', before => {
      const factors = before.factors?.filter(factor => factor.id !== id) ?? []
      if (factors.length > 0) {
        const factorSecrets = {
          ...before.factorSecrets!,
          ...(id === totpId && { totp: undefined })
        }
        return { ...before, factors, factorSecrets }
      }
      if (this.#isRequired(step.uid, before)) {
        throw new RingsetError('FORBIDDEN', 'a second factor is required: add another one first')
      }
      return { ...before, factors, factorSecrets: undefined }
    })
    await this.#accounts.passkeys.delete(step.uid, id)
  }

  async replaceRecoveryCodes(step: Step): Promise<string[]> {
    const { codes, hashes: recovery } = newRecoveryCodes()
    await this.#change(step, 'recovery-codes', before => ({
      ...before,
      factorSecrets: { ...(before.factorSecrets ?? refuse()), recovery }
    }))
    return codes
  }

  async noteProof({ uid, signInId }: Caller, epoch: string): Promise<void> {
    await this.#proofs.put(uid, `${signInId}`, epoch)
  }

  async #newFactor({ ticket, request: { headers } }: Step, proof: Proof) {
    const { challenge, totpSecret: secret } = ticket.value
    const createdAtMs = this.#options.clock.wallMs()
    if ('code' in proof) {
      const usedStep =
        totpStep(secret, proof.code, createdAtMs) ??
        refuse(skewedStep(secret, proof.code, createdAtMs))
      const totp = { secret, usedStep }
      return { totp, factor: { id: totpId, kind: 'totp', name: '', createdAtMs } satisfies Factor }
    }
    const passkey = await verifyNewPasskey(proof.passkey, headers.origin ?? '', challenge)
    const name = deviceNameOf(headers['user-agent'])
    const factor: Factor = { id: passkeyId(passkey), kind: 'passkey', name, createdAtMs }
    return { passkey, factor }
  }

  /**
   * A single write consumes the code or counts the failure, so parallel requests give an attacker
   * no extra guesses.
   */
  async #useCode({ uid, ticket }: Step, code: string): Promise<void> {
    let accepted: FactorSecrets | undefined
    let skewed: number | undefined
    await this.#accounts.change(uid, before => {
      const secrets = withPassword(before, ticket).factorSecrets ?? refuse()
      const wallMs = this.#options.clock.wallMs()
      const retryAfterMs = Math.ceil(secrets.pausedUntilMs - wallMs)
      if (isTotpCode(code) && retryAfterMs > 0) {
        throw new RingsetError('CODES_PAUSED', undefined, { retryAfterMs })
      }
      accepted = afterCode(secrets, code, wallMs)
      if (accepted === undefined && !isTotpCode(code)) refuse()
      const { totp } = secrets
      const step = accepted || !totp ? undefined : skewedStep(totp.secret, code, wallMs)
      skewed = step && step > totp!.usedStep ? step : undefined
      return { ...before, factorSecrets: accepted ?? afterWrongCode(secrets, wallMs, skewed) }
    })
    if (accepted === undefined) refuse(skewed)
  }

  async #change(
    { uid, ticket, request }: Step,
    change: string,
    apply: (before: Account) => Account
  ) {
    const after = await this.#accounts.change(uid, before => {
      requireProof(withPassword(before, ticket), ticket)
      return apply(before)
    })
    this.#options.log.info('credentials_changed', { uid, change, address: request.ip })
    await this.tickets.endAll(uid, ticket)
    return after
  }

  /** Revokes a sign-in whose password was removed or that lacks a required second factor. */
  async #mayContinue({ uid, signInId }: Caller): Promise<boolean> {
    const account = await this.#accounts.get(uid)
    if (account?.passwordHash !== undefined) {
      if (!this.isNeeded(uid, account)) return true
      const proof = await this.#proofs.get(uid, `${signInId}`)
      if (proof !== undefined && proof.value === account.factorSecrets?.epoch) return true
    }
    await this.#context.devices.end(uid, [signInId])
    return false
  }

  #isRequired(uid: string, account: Account | undefined): boolean {
    const { accounts, administrators, viewers } = this.#options.settings
    if (accounts.secondFactor !== 'administrators') return accounts.secondFactor === 'all'
    return account?.role !== 'none' || administrators.includes(uid) || viewers.includes(uid)
  }
}

const passkeyId = ({ id }: { readonly id: string }): string => hashOf(id).slice(0, 22)

const withPassword = (account: Account | undefined, { value }: Ticket): Account =>
  account?.passwordHash === value.passwordHash ? account : expired()

const mayChange = ({ factorSecrets }: Account, { value }: Ticket): boolean =>
  factorSecrets === undefined || factorSecrets.epoch === value.epoch

function requireProof(account: Account, ticket: Ticket): void {
  if (!mayChange(account, ticket)) throw new RingsetError('SECOND_FACTOR_REQUIRED')
}

/** Throws BAD_REQUEST if the account would have more than `factorsMax` factors. */
function withFactor(account: Account, factor: Factor): Account {
  const factors = [...(account.factors ?? []).filter(({ id }) => id !== factor.id), factor]
  if (factors.length <= factorsMax) return { ...account, factors }
  throw new RingsetError('BAD_REQUEST', `an account can have at most ${factorsMax} second factors`)
}

/** @param skewed the result of `skewedStep`. */
function refuse(skewed?: number): never {
  if (skewed === undefined) throw new RingsetError('SECOND_FACTOR_REFUSED')
  const text =
    'the code is not valid at this time: check the clock on the device that runs the ' +
    'authenticator app'
  throw new RingsetError('SECOND_FACTOR_REFUSED', text, { reason: 'clock' })
}
