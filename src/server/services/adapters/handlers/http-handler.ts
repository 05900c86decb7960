import { createHash } from 'node:crypto'
import { type Log, parseJson, RingsetError, reasonOf } from '@ringset/core/base'
import {
  exactValue,
  type Handle,
  handlerLimits,
  isHandlerReason,
  plainResult,
  type RunResult,
  resultShape
} from '@ringset/core/protocol'
import {
  FailureLog,
  type HttpAnswer,
  type HttpClient,
  Reloaded,
  retryAfterMsOf,
  textOfBody
} from '@ringset/net'
import { ownBytes } from '@ringset/sdk/backend'
import type { HandlerEndpoint } from '#config/schema/handlers-schema.ts'
import { parseWebhookSecrets, webhookHeaders } from '#config/secrets.ts'

/** The intervals of the health checks, and their timeout. */
const checkMs = { up: 5_000, down: 1_000, timeout: 2_000 } as const

/** Runs requests by signed POSTs to one HTTP endpoint (ADR 335). It follows no redirect. */
export class HttpHandler {
  /**
   * Whether the endpoint can get requests. False while no connection can be opened, or the secrets
   * cannot be read.
   */
  isUp = false
  readonly #endpoint: HandlerEndpoint
  readonly #client: HttpClient
  readonly #log: Log
  readonly #failures: FailureLog
  #secrets: Reloaded<Buffer[]> | undefined
  #checkAtMs = 0

  constructor(endpoint: HandlerEndpoint, client: HttpClient, log: Log) {
    this.#endpoint = endpoint
    this.#client = client
    this.#log = log
    this.#failures = new FailureLog(log, 'handler_endpoint_failed')
    this.isUp = this.#readSecrets()
  }

  /** Starts a health check if one is due. Any answer shows that the endpoint runs. */
  check(): void {
    if (performance.now() < this.#checkAtMs || !this.#readSecrets()) return
    this.#checkAtMs = performance.now() + (this.isUp ? checkMs.up : checkMs.down)
    const request = { method: 'HEAD', timeoutMs: checkMs.timeout, answerBytes: 'ignored' } as const
    this.#client.request(this.#endpoint.url!, request).then(
      () => {
        this.isUp = true
      },
      error => wasNotSent(error) && this.#unreachable(error)
    )
  }

  /**
   * Sends a request to the endpoint, and never rejects. Like any handler, the endpoint may run
   * beyond the deadline of its request.
   */
  async run(request: Handle): Promise<RunResult> {
    if (!this.isUp) return plainResult('busy', 'full')
    const body = bodyOf(request)
    const headers = webhookHeaders(this.#secrets!.value, idOf(request), body)
    const limits = { timeoutMs: handlerLimits.timeoutMs, answerBytes: handlerLimits.resultBytes }
    const post = { method: 'POST', headers, body, truncates: true, ...limits }
    let answer: HttpAnswer
    try {
      answer = await this.#client.request(this.#endpoint.url!, post)
    } catch (error) {
      if (wasNotSent(error)) {
        this.#unreachable(error)
        return plainResult('busy', 'full')
      }
      this.#warn(error)
      return plainResult('forgotten', 'lost')
    }
    return await resultOf(answer).catch(error => {
      this.#warn(error)
      return plainResult('failed')
    })
  }

  close(): void {
    this.#secrets?.close()
    this.#client.close()
  }

  #readSecrets(): boolean {
    const path = this.#endpoint.secretFile!
    const parse = ([text = '']: readonly string[]) => parseWebhookSecrets(text, path)
    try {
      this.#secrets ??= new Reloaded({
        name: 'handler_secret',
        paths: [path],
        parse,
        log: this.#log
      })
    } catch (error) {
      this.#warn(error)
    }
    return this.#secrets !== undefined
  }

  #unreachable(error: unknown): void {
    this.isUp = false
    this.#checkAtMs = performance.now() + checkMs.down
    this.#warn(error)
  }

  #warn(error: unknown): void {
    const { id } = this.#endpoint
    this.#failures.warn(id, { endpoint: id, reason: reasonOf(error) })
  }
}

/** The id of a request, equal for all its attempts, also through other gateways. */
function idOf({ uid, name, mode, id }: Handle): string {
  const identity = JSON.stringify([uid, name, mode === 'keyed', id])
  return createHash('sha256').update(identity).digest('base64url')
}

/** The data has been checked, and keeps its bytes. */
function bodyOf({ name, uid, deviceId, tenant, mode, id, timeoutMs, data }: Handle): Buffer {
  const key = mode === 'keyed' ? id : null
  const fields = JSON.stringify({ name, uid, deviceId, tenant: tenant || null, key, timeoutMs })
  const head = `{"type":"handler.request","timestamp":"${new Date().toISOString()}"`
  return Buffer.from(`${head},"data":${fields.slice(0, -1)},"data":${data}}}`)
}

/** Rejects for an answer that is a failure. */
async function resultOf({ status, headers, body }: HttpAnswer): Promise<RunResult> {
  // A proxy may answer 503 after the request has had an effect, but it then names no time.
  if ((status === 429 || status === 503) && headers['retry-after'] !== undefined) {
    const afterMs = Math.min(retryAfterMsOf(headers['retry-after']), handlerLimits.timeoutMs)
    return plainResult('busy', 'later', Math.max(afterMs, 0))
  }
  if (status === 204) return { outcome: 'done', reason: '', data: ownBytes('null') }
  if (status !== 200 && status !== 409) throw new Error(`status ${status}`)
  const json =
    body.length > handlerLimits.resultBytes
      ? undefined
      : await textOfBody(body, headers['content-type'])
  const data = json === undefined ? undefined : ownBytes(json)
  if (data === undefined || data.length > handlerLimits.resultBytes) {
    throw new Error(`the answer has more than ${handlerLimits.resultBytes} bytes`)
  }
  if (status === 409) return refusalOf(json!)
  // The error of the parser would quote the answer in the log.
  if (parseJson(json) === undefined) throw new Error('the answer is not JSON')
  exactValue(data, resultShape)
  return { outcome: 'done', reason: '', data }
}

function refusalOf(json: string): RunResult {
  const { reason, text = reason } = parseJson<Record<string, unknown> | null>(json) ?? {}
  const isValid =
    typeof reason === 'string' &&
    isHandlerReason(reason) &&
    typeof text === 'string' &&
    Buffer.byteLength(text) <= handlerLimits.textBytes
  if (!isValid) throw new Error('status 409 without a valid `reason` and `text`')
  return { outcome: 'refused', reason, data: ownBytes(text) }
}

/** Whether the request has failed before a connection could carry it. */
function wasNotSent(error: unknown): boolean {
  if (error instanceof RingsetError && error.code === 'ADDRESS_FORBIDDEN') return true
  return error instanceof RingsetError && error.facts.isUnsent === true
}
