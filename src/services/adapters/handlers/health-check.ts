import { reasonOf } from '@ringset/base'

/** The delay between two checks, while the endpoint is up and after a failure. */
const intervalMs = { passing: 2_000, failing: 500 } as const
/** The number of consecutive checks needed to change the state, in either direction. */
const threshold = 2
/** A check that takes this long to fail indicates a hung endpoint. */
const blockedMs = 1_500

/**
 * The active health check of one HTTP endpoint, modelled on Envoy's. Only checks bring an endpoint
 * back, so no user's request is spent on finding out whether it has recovered.
 */
export class HealthCheck {
  /** Why the endpoint is down; empty while it is up. */
  problem = ''
  /** Whether the endpoint is unresponsive, as opposed to draining or stopped. */
  isBlocked = false
  readonly #probe: () => Promise<void>
  #running: Promise<void> | undefined
  #dueAtMs = 0
  /** The number of consecutive checks that contradicted the current state. */
  #contradictions = 0
  /** If true, one check decides the state. This holds at the start and after a failed request. */
  #isInDoubt = true

  /** @param probe rejects if the endpoint is unhealthy. It must enforce its own timeout. */
  constructor(probe: () => Promise<void>) {
    this.#probe = probe
  }

  /** Starts a check if one is due. */
  tick(): void {
    if (performance.now() >= this.#dueAtMs) void this.#check()
  }

  /** Whether a request may be sent. If that is in doubt, it waits for a check. */
  async isUp(): Promise<boolean> {
    if (this.#isInDoubt && this.problem === '') await this.#check()
    return this.problem === ''
  }

  /** Records a completed request, which shows that an endpoint with slow checks is merely busy. */
  confirm(): void {
    if (this.problem === '') this.#contradictions = 0
  }

  /** Records a failure that either the request or the endpoint may have caused. */
  doubt(): void {
    this.#isInDoubt = true
  }

  /**
   * Whether the endpoint is still up after a failed request. Checks that started earlier are
   * ignored.
   */
  async hasSurvived(): Promise<boolean> {
    this.doubt()
    await this.#running
    this.doubt()
    return await this.isUp()
  }

  /** Marks the endpoint as down immediately. */
  fail(error: unknown): void {
    this.problem = reasonOf(error) || 'no connection'
    this.#contradictions = 0
  }

  #check(): Promise<void> {
    const startMs = performance.now()
    this.#running ??= this.#probe()
      .then(
        () => this.#passed(),
        error => this.#failed(error, performance.now() - startMs)
      )
      .then(() => {
        const isPassing = this.problem === '' && this.#contradictions === 0
        this.#dueAtMs = performance.now() + intervalMs[isPassing ? 'passing' : 'failing']
        this.#isInDoubt = false
        this.#running = undefined
      })
    return this.#running
  }

  #passed(): void {
    if (this.problem !== '' && ++this.#contradictions < threshold) return
    this.problem = ''
    this.isBlocked = false
    this.#contradictions = 0
  }

  #failed(error: unknown, durationMs: number): void {
    if (this.problem !== '' || this.#isInDoubt || ++this.#contradictions >= threshold)
      this.fail(error)
    this.isBlocked ||= this.problem !== '' && durationMs >= blockedMs
  }
}
