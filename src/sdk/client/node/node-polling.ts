import type { IncomingMessage } from 'node:http'
import { pollingDataBytes } from '@ringset/net/portable'
import type { PollingHttp, PollingResponse } from '../connection/polling-http.ts'
import type { OriginFor } from './node-web-sockets.ts'
import { Outbound } from './outbound.ts'

/** Sends the long-polling requests in Node, whose `fetch` cannot trust additional CAs. */
export function nodePolling(
  originFor: OriginFor = () => undefined,
  outbound = new Outbound()
): PollingHttp {
  const send: PollingHttp['send'] = (address, request) =>
    new Promise((resolve, reject) => {
      const { method, body, signal } = request
      const origin = originFor(new URL(address.replace(/^http/, 'ws')))
      const headers = { ...request.headers, ...(origin && { origin }) }
      const sent = outbound.requestGateway(new URL(address), { method, headers, signal })
      let hasResponse = false
      // Reject explicitly, because a request that is waiting for its tunnel reports no error.
      signal.addEventListener('abort', () => reject(signal.reason))
      sent.on('response', response => {
        hasResponse = true
        resolve(read(response))
      })
      sent.on('error', error => {
        if (hasResponse) return
        // Retry on a reused socket, which the server or a proxy may have closed while it was idle.
        if (sent.reusedSocket && !signal.aborted) resolve(send(address, request))
        else reject(error)
      })
      sent.end(body)
    })
  return { send }
}

async function read(response: IncomingMessage): Promise<PollingResponse> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of response) {
    chunks.push(chunk)
    sizeBytes += chunk.length
    if (sizeBytes > 2 * pollingDataBytes) throw new RangeError('the response is too large')
  }
  const { 'content-type': contentType, 'retry-after': retryAfter } = response.headers
  return { status: response.statusCode!, contentType, retryAfter, body: Buffer.concat(chunks) }
}
