import { type Log, RingsetError } from '@ringset/base'
import { parseExactJson, parseJson } from '@ringset/base/input'
import { parseWebhookSecrets, webhookHeaders } from '@ringset/control/config'
import { Reloaded } from '@ringset/net'
import { HttpClient, textOfBody } from '@ringset/net/http'
import type { HookRequest } from './hook-format.ts'

/** Size of an HTTP hook response. At the limit: `hook.onFailure` applies. */
const answerBytes = 2 * 1024 * 1024
/** A backstop that exceeds any `hook.timeoutMs`. That setting aborts a call through its signal. */
const timeoutMs = 5_000

/** Calls a hook with a signed POST. It neither retries a request nor follows a redirect. */
export class HttpHook {
  readonly #url: URL
  readonly #client = new HttpClient()
  readonly #secrets: Reloaded<Buffer[]>

  /** Throws CONFIG_INVALID. */
  constructor(url: string, secretFile: string, log: Log) {
    this.#url = new URL(url)
    const parse = ([text = '']: readonly string[]) => parseWebhookSecrets(text, secretFile)
    this.#secrets = new Reloaded({ name: 'hook_secret', paths: [secretFile], parse, log })
  }

  /** Resolves with the response, or with HOOK_FAILED for a rewrite that would be changed. */
  async call(asked: HookRequest, id: string, signal: AbortSignal): Promise<unknown> {
    const payload = { type: 'message.before_send', timestamp: new Date(), data: asked }
    const body = Buffer.from(JSON.stringify(payload, withBase64))
    const headers = webhookHeaders(this.#secrets.value, id, body)
    const request = { method: 'POST', headers, body, timeoutMs, answerBytes, signal }
    const answer = await this.#client.request(this.#url, request)
    if (answer.status === 204) return { action: 'allow' }
    if (answer.status !== 200) throw new Error(`status ${answer.status}`)
    try {
      return parseExactJson(await textOfBody(answer.body, answer.headers['content-type']))
    } catch (fault) {
      // Still apply the action, or the failure policy could allow what the hook refused.
      const { action, reason } = parseJson<Record<string, unknown>>(answer.body.toString()) ?? {}
      if (action === undefined) throw new Error('the response is not JSON')
      if (action === 'rewrite') return new RingsetError('HOOK_FAILED', undefined, {}, fault)
      return { action, reason: `${reason}`.includes('\ufffd') ? undefined : reason }
    }
  }

  async close(): Promise<void> {
    this.#secrets.close()
    this.#client.close()
  }
}

function withBase64(this: Readonly<Record<string, unknown>>, name: string, value: unknown) {
  const original = this[name]
  return original instanceof Uint8Array ? Buffer.from(original).toString('base64') : value
}
