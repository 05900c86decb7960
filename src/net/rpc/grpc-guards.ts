import type { ServerHttp2Stream } from 'node:http2'
import type { Duplex } from 'node:stream'
import { assert } from '@ringset/core/base/errors.ts'
import { ignoreError } from '../transports/socket-transport.ts'

const pingIntervalMs = 10_000
const pingTimeoutMs = 20_000
/** Time for the client to read the last frames, which a reset could discard. */
const lingerMs = 2_000

/**
 * Options of a `Server` of gRPC. After some errors of HTTP/2, Node stops reading a connection and
 * reports nothing, not even its end. Only an unanswered ping then frees the descriptor.
 */
export const keepaliveOptions = {
  'grpc.keepalive_time_ms': pingIntervalMs,
  'grpc.keepalive_timeout_ms': pingTimeoutMs
} as const

/**
 * Prepares a connection for a `Server` of gRPC, and returns it. After a GOAWAY, Node ends its side
 * and waits for the end of the other one, although it may no longer read.
 */
export function closingAfterEnd<Stream extends Duplex>(stream: Stream): Stream {
  return stream.once('finish', () => setTimeout(() => stream.destroy(), lingerMs).unref())
}

type StreamHandler = (interceptors: unknown, stream: ServerHttp2Stream, headers: unknown) => void

/** The methods of `Server` in @grpc/grpc-js 1.14 that get a new stream. */
const handlerNames = ['_channelzHandler', '_streamHandler']

/**
 * Makes a new `Server` of gRPC drop the streams that have already ended, and returns it.
 *
 * Node reports a stream one tick after its headers, and the client may have reset it by then. The
 * library answers an unknown method or content type without a check, which throws and ends the
 * process. It has no option or event before that point, so this replaces private methods (ADR 303).
 */
export function droppingEndedStreams<Server extends object>(server: Server): Server {
  const methods = server as Record<string, StreamHandler | undefined>
  for (const name of handlerNames) {
    const handle = methods[name]
    assert(handle !== undefined, `the server of gRPC has the method ${name}`)
    methods[name] = (interceptors, stream, headers) => {
      if (stream.destroyed || stream.closed) stream.on('error', ignoreError).destroy()
      else handle.call(server, interceptors, stream, headers)
    }
  }
  return server
}
