import { once } from 'node:events'
import { Agent, type IncomingMessage, request } from 'node:http'
import { Agent as SecureAgent } from 'node:https'
import { contextTrusting } from '@ringset/net/clients/gateway-sockets.ts'
import { pollingContentType, pollingDataBytes } from '@ringset/net/transports/polling-protocol.ts'
import type { Post } from '../connection/long-polling.ts'
import type { OriginFor } from './node-web-sockets.ts'

/**
 * Sends the requests of long polling in Node, whose `fetch` cannot trust further authorities.
 * @param ca PEM certificates of further authorities to trust.
 */
export function nodePost(originFor: OriginFor = () => undefined, ca?: string): Post {
  let agents: Record<string, Agent> | undefined
  return async (address, { body, signal }) => {
    agents ??= {
      'http:': new Agent({ keepAlive: true }),
      'https:': new SecureAgent({ keepAlive: true, secureContext: contextTrusting(ca) })
    }
    const url = new URL(address)
    const origin = originFor(new URL(address.replace(/^http/, 'ws')))
    const headers = { 'content-type': pollingContentType, ...(origin && { origin }) }
    const sent = request(url, { method: 'POST', agent: agents[url.protocol], headers, signal })
    // An error after the head of the response also ends the loop below.
    sent.on('error', () => {}).end(body)
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    const chunks: Buffer[] = []
    let sizeBytes = 0
    for await (const chunk of response) {
      chunks.push(chunk)
      sizeBytes += chunk.length
      if (sizeBytes > 2 * pollingDataBytes) throw new RangeError('the response is too large')
    }
    const contentType = response.headers['content-type']
    return { status: response.statusCode!, contentType, body: Buffer.concat(chunks) }
  }
}
