import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { assert } from '@ringset/base'
import { ignoreError } from '../transports/socket-transport.ts'

const pingIntervalMs = 10_000
/** GRPC ping timeout. At the limit: the connection is closed. */
const pingTimeoutMs = 20_000
/** A client that answers the pings is never silent for longer than this. */
const silenceMs = pingIntervalMs + pingTimeoutMs
/** How long the client has to read the last frames, which a reset could discard. */
const lingerMs = 2_000

/** gRPC `Server` options that enable pings, so that every live client sends data regularly. */
export const keepaliveOptions = {
  'grpc.keepalive_time_ms': pingIntervalMs,
  'grpc.keepalive_timeout_ms': pingTimeoutMs
} as const

/**
 * Prepares a connection for a gRPC `Server` with `keepaliveOptions`, and returns it. The connection
 * is closed soon after its session has ended it, or when no data has been read for the ping
 * interval plus the ping timeout.
 *
 * Node's HTTP/2 session cannot be relied on for this. It stops reading after some HTTP/2 errors and
 * during a write, so it misses a reset. Even its `destroy` waits for that write, which never ends
 * if the client does not read, or has reset a TLS connection at the wrong moment.
 */
export function closingWhenDead(socket: Socket): Socket {
  let { bytesRead } = socket
  let silentMs = 0
  // Count ticks instead of reading the clock, so that a process pause is not mistaken for silence.
  const timer = setInterval(() => {
    silentMs = socket.bytesRead === bytesRead ? silentMs + pingIntervalMs : 0
    bytesRead = socket.bytesRead
    if (silentMs < silenceMs) return
    clearInterval(timer)
    socket.destroy()
  }, pingIntervalMs).unref()
  socket.once('close', () => clearInterval(timer))
  return socket.once('finish', () => setTimeout(() => socket.destroy(), lingerMs).unref())
}

type StreamHandler = (
  interceptors: unknown,
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders
) => void

/** The methods of `Server` in @grpc/grpc-js 1.14 that handle new streams. */
const handlerNames = ['_channelzHandler', '_streamHandler']

/**
 * Makes a new gRPC `Server` drop the streams that have already ended, and returns it.
 *
 * Node reports a stream one tick after its headers, and the client may have reset it by then. The
 * library answers an unknown method or content type without a check, which throws and crashes the
 * process. It has no option or event before that point, so this replaces private methods.
 * @param admits returns false to drop a call. It receives the decoded header size before the
 *   library converts the headers, because a few bytes can reference a large header many times.
 */
export function droppingEndedStreams<Server extends object>(
  server: Server,
  admits: (headerBytes: number) => boolean = () => true
): Server {
  const methods = server as Record<string, StreamHandler | undefined>
  for (const name of handlerNames) {
    const handle = methods[name]
    assert(handle !== undefined, `the server of gRPC has the method ${name}`)
    methods[name] = (interceptors, stream, headers) => {
      const headerBytes = Object.entries(headers).reduce(
        (sum, [name, value]) => sum + name.length + `${value}`.length,
        0
      )
      if (!admits(headerBytes) || stream.destroyed || stream.closed) {
        stream.on('error', ignoreError).destroy()
      } else handle.call(server, interceptors, stream, headers)
    }
  }
  return server
}
