import { randomBytes } from 'node:crypto'
import { reasonOf } from '@ringset/base'
import { FailureLog } from '@ringset/net'
import { type ServiceContext, uncharged } from '@ringset/services/foundation'
import { callTargetOf } from '../call-access.ts'
import type { CallStore } from '../call-store.ts'
import type { Trunk } from '../media/media-server.ts'
import { trunkOf } from '../media/media-servers.ts'
import type { Telephone } from '../records.ts'
import { type DialOut, isDialOut, type LegReport, lastUseMs } from './dial-out-rules.ts'

/**
 * The poll intervals. Ringing phones are polled faster, because a phone that answers hears nothing
 * until the next poll.
 */
const pollMs = { ringing: 250, answered: 1_000 } as const
/**
 * A session timer asks the trunk to probe the call, and so to end it after a crash of the media
 * server (RFC 4028). The first interval is the shortest that the standard allows. If the trunk
 * refuses it, Janus does not report the trunk's minimum, so common values are tried in order, and
 * finally no timer at all. A phone does not ring for a refused attempt.
 */
const sessionTimersSeconds = [90, 120, 600, 1_800]
const sessionIntervalTooSmall = 422

const isRinging = ({ answeredAtMs, end }: Telephone): boolean => answeredAtMs === undefined && !end

/**
 * Runs a loop for each dial-out whose lease this process holds. The loop polls the media server,
 * which also keeps the links alive, and stores what it learns. Polling pauses while the call's
 * record is unreachable, so a call that cannot be ended expires instead.
 */
export class DialOutPollers {
  readonly #config: ServiceContext['config']
  readonly #store: CallStore
  readonly #failures: FailureLog
  #isClosed = false

  constructor({ config, log }: ServiceContext, store: CallStore) {
    this.#config = config
    this.#store = store
    this.#failures = new FailureLog(log, 'dial_out_failed')
  }

  /** Dials and polls in the background. Call it only once, after the call is stored. */
  dial(call: DialOut, trunk: Trunk): void {
    void uncharged(async () => {
      const reports = await Promise.all(
        call.dialOut.telephones.map((_, leg) => this.#dialLeg(call, leg, trunk, 0))
      )
      await this.#run(call, call.dialOut.poller, reports)
    }).catch(error => this.#warn(call, error))
  }

  /** Takes over a call's lease and polls in the background, without redialing any phone. */
  async takeOver(call: DialOut): Promise<void> {
    const poller = randomBytes(8).toString('hex')
    const event = { type: 'poll', id: call.id, poller, takesOver: true, reports: [] } as const
    await this.#store.apply(callTargetOf(call.place), event)
    void this.#run(call, poller, [])
  }

  close(): void {
    this.#isClosed = true
  }

  async #dialLeg(
    call: DialOut,
    leg: number,
    trunk: Trunk,
    timerRefusals: number
  ): Promise<LegReport> {
    const { ringsUntilMs, telephones } = call.dialOut
    if (this.#store.nowMs() >= ringsUntilMs) return { leg, end: 'failed' }
    const { codec } = this.#config.calls.phone
    const options = { codec, sessionSeconds: sessionTimersSeconds[timerRefusals] }
    const handles = await this.#serverOf(call)
      .dialIntoMixer(this.#linkOf(call, leg), trunk, telephones[leg]!.number, options)
      .catch(error => this.#warn(call, error))
    return handles ? { leg, handles, timerRefusals } : { leg, end: 'failed' }
  }

  /** Never rejects. */
  async #run(first: DialOut, poller: string, unstored: LegReport[]): Promise<void> {
    const store = this.#store
    const { id, from, dialOut } = first
    const place = callTargetOf(first.place)
    let reports = unstored
    let permittedAtMs = first.startedAtMs
    do {
      try {
        const call = await store.apply(place, { type: 'poll', id, poller, reports })
        reports = []
        if (call.end || !isDialOut(call) || call.dialOut.poller !== poller) return
        if (call.checkedAtMs !== permittedAtMs) {
          if ((await store.access.findExcluded([from], place)).length > 0)
            return void (await store.apply(place, { type: 'end', id, reason: 'stopped' }))
          permittedAtMs = call.checkedAtMs
        }
        await idle(pollMs[call.dialOut.telephones.some(isRinging) ? 'ringing' : 'answered'])
        if (!this.#isClosed) reports = await this.#poll(call)
      } catch (error) {
        if (Object(error).code === 'CALL_OVER') return await this.#hangUp(first)
        this.#warn(first, error)
        await idle(pollMs.answered)
      }
    } while (!this.#isClosed && store.nowMs() < dialOut.limitAtMs)
  }

  async #poll(call: DialOut): Promise<LegReport[]> {
    const { telephones } = call.dialOut
    const legs = [...telephones.keys()].filter(leg => !telephones[leg]!.end)
    let hasFailed = false
    const fail = (error: unknown): undefined => {
      hasFailed = true
      this.#warn(call, error)
    }
    // Query the mixer first, so that the end reason is available for any leg that has left it.
    const mixed = await this.#mixedOf(call, legs).catch(fail)
    const reports = await Promise.all(
      legs.map(async leg => ({ leg, ...mixed?.get(leg), ...(await this.#ask(call, leg, fail)) }))
    )
    // The call cannot fail over, because another server would have to dial again.
    const isLost = hasFailed && (await this.#store.servers.problemOf(call.server!)) !== ''
    return isLost ? reports.map(report => ({ end: 'lost', ...report })) : reports
  }

  async #mixedOf(call: DialOut, legs: number[]): Promise<Map<number, Omit<LegReport, 'leg'>>> {
    const answered = legs.filter(leg => !isRinging(call.dialOut.telephones[leg]!))
    if (answered.length === 0) return new Map()
    const mixed = await this.#serverOf(call).areMixed(answered.map(leg => this.#linkOf(call, leg)))
    return new Map(answered.map((leg, i) => [leg, mixed ? { isMixed: mixed[i] } : { end: 'lost' }]))
  }

  /** Asks the media server about a leg. Only this method uses the link of a leg after dialing. */
  async #ask(
    call: DialOut,
    leg: number,
    fail: (error: unknown) => undefined
  ): Promise<Omit<LegReport, 'leg'>> {
    const telephone = call.dialOut.telephones[leg]!
    const { handles, timerRefusals = 0 } = telephone
    if (handles === undefined || this.#store.nowMs() >= lastUseMs(call)) return {}
    const server = this.#serverOf(call)
    const link = this.#linkOf(call, leg)
    const progress = (await server.progress(link, handles.phone).catch(fail)) ?? {}
    const { sdp, isPickedUp, end, sipStatus } = progress
    const needsLongerTimer =
      sipStatus === sessionIntervalTooSmall && isRinging(telephone) && !isPickedUp
    if (needsLongerTimer && timerRefusals < sessionTimersSeconds.length) {
      return await this.#dialLeg(call, leg, trunkOf(this.#config), timerRefusals + 1)
    }
    this.#store.refusals.note(call.id, progress)
    if (sdp && !end) await server.mix(link, handles.mixer, sdp).catch(fail)
    return { isPickedUp, ...(end && { end, sipStatus }) }
  }

  /** Hangs up a call whose record was replaced by another call, possibly during dialing. */
  async #hangUp(call: DialOut): Promise<void> {
    const unrevoked = call.dialOut.telephones.map((_, leg) => `${leg}`)
    await this.#store
      .revoke({ ...call, unrevoked, end: { reason: 'stopped', atMs: this.#store.nowMs() } })
      .catch(error => this.#warn(call, error))
  }

  #serverOf({ server }: DialOut) {
    return this.#store.servers.get(server)
  }

  #linkOf(call: DialOut, leg: number) {
    return this.#store.linkOf(call, `${leg}`)
  }

  #warn({ id, server }: DialOut, error: unknown): undefined {
    this.#failures.warn(server!, { call: id, server, reason: reasonOf(error) })
  }
}

/** Waits with a timer that does not keep a stopped node running. */
const idle = (delayMs: number) => new Promise(resolve => void setTimeout(resolve, delayMs).unref())
