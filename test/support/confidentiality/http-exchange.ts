import { Agent, type RequestOptions, request } from 'node:http'

interface Answer {
  readonly ok: boolean
  readonly status: number
  /** Names and values. */
  readonly headers: readonly string[]
  readonly bytes: Buffer
}

/**
 * It closes an idle connection long before a server does, because the server's close could race
 * with a request.
 */
const agent = new Agent({ keepAlive: true, timeout: 1_000 })

/**
 * One request and its whole response. `fetch` would need more CPU time than the node that answers.
 */
export function exchange(
  url: string,
  options: RequestOptions,
  body?: string | Uint8Array
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const sent = request(url, { ...options, agent }, answer => {
      const { statusCode: status = 0, rawHeaders: headers } = answer
      const chunks: Buffer[] = []
      answer.on('data', chunk => chunks.push(chunk)).on('error', reject)
      answer.on('end', () =>
        resolve({ ok: status < 300, status, headers, bytes: Buffer.concat(chunks) })
      )
    })
    sent.on('error', reject).end(body)
  })
}
