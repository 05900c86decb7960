import { createHash, randomInt } from 'node:crypto'
import { type Log, type Metrics, RingsetError, reasonOf } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { FailureLog } from '@ringset/net'
import { readableText } from '@ringset/protocol/content'
import {
  type FieldText,
  HookCalls,
  type HookedMessage,
  type HookVerdict,
  messageOfField
} from '@ringset/protocol/server'
import {
  type HookRequest,
  type Label,
  labelKey,
  labelsOf,
  requestOf,
  verdictOf,
  withLabels
} from './hook-format.ts'
import { HttpHook } from './http-hook.ts'
import { ModuleHook } from './module-hook.ts'

type HookConfig = ClusterConfig['hook']

/** Calls the configured hook, applying its deadline and failure policy. */
export class HookService {
  readonly #config: HookConfig
  readonly #driver: HttpHook | ModuleHook
  readonly #metrics: Metrics
  readonly #failures: FailureLog
  readonly #fieldCalls = new HookCalls()
  #uncheckedInARow = 0

  private constructor(
    config: HookConfig,
    driver: HttpHook | ModuleHook,
    log: Log,
    metrics: Metrics
  ) {
    this.#config = config
    this.#driver = driver
    this.#metrics = metrics
    this.#failures = new FailureLog(log, 'hook_failed')
    metrics.count('hook_failures_total', 0)
  }

  /**
   * Throws CONFIG_INVALID. @param config the live hook configuration, which must have `url` or
   * `module`.
   */
  static async start(config: HookConfig, log: Log, metrics: Metrics): Promise<HookService> {
    const { url, secretFile, module } = config
    const driver = url ? new HttpHook(url, secretFile!, log) : await ModuleHook.load(module!)
    return new HookService(config, driver, log, metrics)
  }

  /** Never rejects. */
  async ask(message: HookedMessage): Promise<HookVerdict> {
    const request = requestOf(message)
    const labels = this.#config.fields && request.content ? labelsOf(request.content) : []
    const { uid, place } = message
    const askLabel = async (label: Label) => {
      const asked = messageOfField({ ...label, uid, place })
      const kind = message.kind === 'room' ? 'room' : asked.kind
      return [labelKey(label), await this.#call({ ...asked, kind })] as const
    }
    const [verdict, ...ofLabels] = await Promise.all([
      this.#call(message, request),
      ...labels.map(askLabel)
    ])
    return withLabels(verdict, message, new Map(ofLabels))
  }

  /** See `UserCalls.examine`. */
  async examine(given: FieldText): Promise<string> {
    // Use a random clientMsgId, so that each message's hook call has a different id.
    const message = { ...messageOfField(given), clientMsgId: given.field ? 0 : randomInt(2 ** 47) }
    const refusal = this.#fieldCalls.enter(message.uid, this.#config.concurrency)
    if (refusal !== undefined) throw refusal
    const verdict = await this.#call(message).finally(() => this.#fieldCalls.leave(message.uid))
    if (verdict instanceof RingsetError) throw verdict
    return readableText(verdict === 'allow' ? message : verdict) ?? ''
  }

  async #call(
    message: HookedMessage,
    request: HookRequest = requestOf(message)
  ): Promise<HookVerdict> {
    const { timeoutMs, onFailure } = this.#config
    const startMs = performance.now()
    const deadline = new AbortController()
    const late = (): void => deadline.abort(new Error(`no response within ${timeoutMs} ms`))
    const timer = setTimeout(late, timeoutMs)
    this.#metrics.count('hook_calls_total')
    let isUnchecked = false
    try {
      const answer = await this.#driver.call(request, idOf(message), deadline.signal)
      return this.#counted(verdictOf(answer, message, request))
    } catch (error) {
      this.#failed(deadline.signal.reason ?? error)
      isUnchecked = onFailure === 'allow'
      return isUnchecked ? 'allow' : new RingsetError('HOOK_FAILED')
    } finally {
      clearTimeout(timer)
      this.#uncheckedInARow = isUnchecked ? this.#uncheckedInARow + 1 : 0
      this.#metrics.gauge('hook_unchecked_in_a_row', this.#uncheckedInARow)
      this.#metrics.observe('hook_call_ms', performance.now() - startMs)
    }
  }

  close(): Promise<void> {
    return this.#driver.close()
  }

  #counted(verdict: HookVerdict): HookVerdict {
    if (verdict === 'allow') return verdict
    if (!(verdict instanceof RingsetError)) this.#metrics.count('hook_rewrites_total')
    else if (verdict.code === 'HOOK_FAILED') this.#failed(verdict.cause)
    else this.#metrics.count('hook_refusals_total')
    return verdict
  }

  #failed(error: unknown): void {
    this.#metrics.count('hook_failures_total')
    this.#failures.warn('hook', { reason: reasonOf(error) })
  }
}

/** The id covers the body, because a user can reuse a refused message's id for other content. */
function idOf(message: HookedMessage): string {
  const { kind, field, place, uid, deviceId, clientMsgId, target, type, body } = message
  const fields = JSON.stringify([field ?? kind, place, uid, deviceId, clientMsgId, target, type])
  return `hook_${createHash('sha256').update(fields).update(body).digest('base64url')}`
}
