import type { IncomingMessage, ServerResponse } from 'node:http'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import type { DescMethod } from '@bufbuild/protobuf'
import { ServerApi } from '@ringset/net/proto/api'
import Negotiator from 'negotiator'
import type { Outcome } from '../dispatcher.ts'

/**
 * The methods whose responses carry a client's messages. These responses are safe to compress,
 * because they contain no keys or tokens that an observer could guess from the size of a compressed
 * response.
 */
const compressedMethods: ReadonlySet<DescMethod> = new Set([
  ServerApi.method.sync,
  ServerApi.method.listConversations,
  ServerApi.method.listMessages,
  ServerApi.method.searchMessages
])
/**
 * The size range for compression. A smaller response fits in one packet, and only back ends get
 * larger responses.
 */
const compressedBytes = { min: 1024, max: 2 * 1024 * 1024 } as const
/** The gzip level. Higher levels take twice the CPU time, and save a tenth of the bytes. */
const level = 3

const compress = promisify(gzip)

/** Gzips the outcome if the client accepts gzip, and sets the matching header on `response`. */
export async function compressed(
  method: DescMethod,
  request: IncomingMessage,
  response: ServerResponse,
  outcome: Outcome
): Promise<Outcome> {
  if (!('pieces' in outcome) || !compressedMethods.has(method)) return outcome
  const sizeBytes = outcome.pieces.reduce((sum, { length }) => sum + length, 0)
  if (sizeBytes < compressedBytes.min || sizeBytes > compressedBytes.max) return outcome
  if (new Negotiator(request).encoding(['gzip', 'identity']) !== 'gzip') return outcome
  const body = await compress(Buffer.concat(outcome.pieces), { level }).catch(() => undefined)
  if (body === undefined) return outcome
  response.setHeader('content-encoding', 'gzip')
  return { ...outcome, pieces: [body] }
}
