import { createHash } from 'node:crypto'
import { type Log, RingsetError, reasonOf } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { type HandlerEndpoint, parseWebhookSecrets, webhookHeaders } from '@ringset/control/config'
import { FailureLog, Reloaded } from '@ringset/net'
import { type HttpAnswer, type HttpClient, textOfBody } from '@ringset/net/http'
import { retryAfterMsOf } from '@ringset/net/portable'
import { exactValue, handlerLimits, isHandlerReason, resultShape } from '@ringset/protocol/features'
import { type Handle, plainResult, type RunResult } from '@ringset/protocol/server'
import { ownBytes, refusalResult } from '@ringset/sdk/internal/backend'
import { HealthCheck } from './health-check.ts'

/** The timeout for a health check, and for opening a request's connection. */
const reachTimeoutMs = 2_000
/** The statuses with which a proxy reports that the service behind it is down. */
const proxyFailures = [502, 503, 504]

/** Executes requests as signed POSTs to one HTTP endpoint. Redirects are not followed. */
export class HttpHandler {
  readonly health = new HealthCheck(() =>
    this.#probe().catch(error => {
      this.#warn(error)
      throw error
    })
  )
  readonly #endpoint: HandlerEndpoint
  readonly #client: HttpClient
  readonly #log: Log
  readonly #failures: FailureLog
  #secrets: Reloaded<Buffer[]> | undefined

  constructor(endpoint: HandlerEndpoint, client: HttpClient, log: Log) {
    this.#endpoint = endpoint
    this.#client = client
    this.#log = log
    this.#failures = new FailureLog(log, 'handler_endpoint_failed')
  }

  /**
   * Sends a request to the endpoint, and never rejects. Like any handler, the endpoint may run
   * beyond its request's deadline.
   */
  async run(request: Handle): Promise<RunResult> {
    if (!(await this.health.isUp())) return plainResult('busy', 'full')
    const body = bodyOf(request)
    const headers = webhookHeaders(this.#secrets!.value, idOf(request), body)
    const limits = { timeoutMs: handlerLimits.timeoutMs, answerBytes: handlerLimits.resultBytes }
    const post = {
      method: 'POST',
      headers,
      body,
      truncates: true,
      connectTimeoutMs: reachTimeoutMs,
      ...limits
    }
    let answer: HttpAnswer
    try {
      answer = await this.#client.request(this.#endpoint.url!, post)
    } catch (error) {
      this.#warn(error)
      if (wasNotSent(error)) {
        this.health.fail(error)
        return plainResult('busy', 'full')
      }
      this.health.doubt()
      return plainResult('forgotten', 'lost')
    }
    try {
      const result = await resultOf(answer)
      // A response counts as a sign of health only if there is no health path. With one, a service
      // can take itself out of rotation while it is still responding.
      if (result.outcome !== 'busy' && !this.#endpoint.healthPath) this.health.confirm()
      return result
    } catch (error) {
      this.#warn(error)
      if (!proxyFailures.includes(answer.status)) return plainResult('failed')
      // This is not the handler's result, so a later retry with the same key must not receive it.
      return plainResult('failed', (await this.health.hasSurvived()) ? 'later' : 'lost')
    }
  }

  close(): void {
    this.#secrets?.close()
    this.#client.close()
  }

  /** Rejects if the endpoint is unhealthy, or if its secrets cannot be read. */
  async #probe(): Promise<void> {
    const { url, healthPath, secretFile } = this.#endpoint
    const parse = ([text = '']: readonly string[]) => parseWebhookSecrets(text, secretFile!)
    this.#secrets ??= new Reloaded({
      name: 'handler_secret',
      paths: [secretFile!],
      parse,
      log: this.#log
    })
    const address = new URL(url!)
    if (healthPath) Object.assign(address, { pathname: healthPath, search: '' })
    const method = healthPath ? 'GET' : 'HEAD'
    const { status } = await this.#client.request(address, {
      method,
      timeoutMs: reachTimeoutMs,
      answerBytes: 'ignored'
    })
    // Without a health path, only proxy errors count as failures, because a service that expects
    // signed POSTs may reject HEAD with any status.
    const isHealthy = healthPath ? status >= 200 && status < 300 : !proxyFailures.includes(status)
    if (!isHealthy) throw new Error(`status ${status}`)
  }

  #warn(error: unknown): void {
    const { id } = this.#endpoint
    this.#failures.warn(id, { endpoint: id, reason: reasonOf(error) })
  }
}

/** Returns a request id that is the same for all attempts, even through different gateways. */
function idOf({ uid, name, mode, id }: Handle): string {
  const identity = JSON.stringify([uid, name, mode === 'keyed', id])
  return createHash('sha256').update(identity).digest('base64url')
}

/** Builds the request body. The data is already validated, so it is embedded verbatim. */
function bodyOf({ name, uid, deviceId, tenant, mode, id, timeoutMs, data }: Handle): Buffer {
  const key = mode === 'keyed' ? id : null
  const fields = JSON.stringify({ name, uid, deviceId, tenant: tenant || null, key, timeoutMs })
  const head = `{"type":"handler.request","timestamp":"${new Date().toISOString()}"`
  return Buffer.from(`${head},"data":${fields.slice(0, -1)},"data":${data}}}`)
}

/** Rejects if the response indicates a failure. */
async function resultOf({ status, headers, body }: HttpAnswer): Promise<RunResult> {
  // Require `Retry-After`: a proxy may return 503 after the request has taken effect, but it omits
  // the header in that case.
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
    throw new Error(`the response exceeds ${handlerLimits.resultBytes} bytes`)
  }
  if (status === 409) return refusalOf(json!)
  // Throw a generic error, because the parser's error would leak the response body into the log.
  if (parseJson(json) === undefined) throw new Error('the response is not JSON')
  exactValue(data, resultShape)
  return { outcome: 'done', reason: '', data }
}

function refusalOf(json: string): RunResult {
  const { reason, text } = parseJson<Record<string, unknown> | null>(json) ?? {}
  if (typeof reason !== 'string' || !isHandlerReason(reason)) {
    throw new Error('the handler returned status 409 without a valid `reason`')
  }
  return refusalResult(reason, typeof text === 'string' ? text : '')
}

/** Whether the request failed before it could be sent. */
function wasNotSent(error: unknown): boolean {
  if (error instanceof RingsetError && error.code === 'ADDRESS_FORBIDDEN') return true
  return error instanceof RingsetError && error.facts.isUnsent === true
}
