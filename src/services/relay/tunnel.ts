import { RingsetError, TokenBucket } from '@ringset/base'
import type { Transport, TransportOwner } from '@ringset/net/portable'
import { FrameReader, hardLimits, kinds } from '@ringset/protocol/packets'

/** How long a client has to read its remaining data. */
const closingMs = 1_000
/** The offset of the packet kind in a frame header. */
const kindOffset = 5
/**
 * The rate limit for client inputs that are not forwarded, such as WebSocket pings. The gateway
 * cannot charge them to the user, so the relay closes a connection that exceeds it.
 */
const unforwardedRate = { perSecond: 10, capacity: 256 }

export interface TunnelEvents {
  /** Called when the gateway accepts the client's token. */
  onConnected?(): void
  /** Called when the client connection closes. */
  onClosed?(): void
}

/** Closes a connection once its data is flushed, or after a second. */
export function closeSoon(transport: Transport): NodeJS.Timeout {
  transport.reading = true
  transport.end()
  return setTimeout(() => transport.destroy(), closingMs)
}

/**
 * Pipes a client connection to its gateway stream. It has no queue: while one side is full, the
 * other is not read. The gateway therefore sees a slow client as it would without a relay.
 */
export function joinTunnel(client: Transport, gateway: Transport, events: TunnelEvents = {}): void {
  const reader = new FrameReader(hardLimits.frameBytes)
  const unforwarded = new TokenBucket(unforwardedRate, performance.now())
  let isClientClosed = false
  let closing: NodeJS.Timeout | undefined

  client.owner = {
    transport: client,
    received: chunk => {
      if (chunk.length === 0 || !gateway.writable) {
        if (unforwarded.take(performance.now()) === 0) client.destroy()
        return
      }
      gateway.write(chunk)
      if (gateway.full) client.reading = false
    },
    drained: () => {
      gateway.reading = true
    },
    failed: () => client.destroy(),
    closed: () => {
      isClientClosed = true
      clearTimeout(closing)
      gateway.reading = true
      gateway.end()
      events.onClosed?.()
    }
  }

  /** A WebSocket message must consist of whole frames. */
  const wholeFrames = (chunk: Buffer): Buffer => {
    const frames: Buffer[] = []
    reader.push(chunk)
    while (reader.next()) {
      const frame = reader.buffer.subarray(reader.start, reader.end)
      frames.push(frame)
      const isConnected = frame[kindOffset] === kinds.CONNECTED.number
      // A client in the sign-in queue has presented a valid token, and may send heartbeats for a
      // long time.
      if (isConnected || frame[kindOffset] === kinds.QUEUED.number) client.authenticated?.()
      if (isConnected) events.onConnected?.()
    }
    // Copy the data: the chunk is a view of a link buffer, which a slow client would keep alive.
    return Buffer.concat(frames)
  }

  gateway.owner = {
    transport: gateway,
    received: chunk => {
      if (isClientClosed || !client.writable) return
      try {
        const frames = wholeFrames(chunk)
        if (frames.length > 0) client.write(frames)
        if (client.full) gateway.reading = false
      } catch (error) {
        if (!(error instanceof RingsetError)) throw error
        client.destroy()
      }
    },
    drained: () => {
      client.reading = true
    },
    failed: () => client.destroy(),
    closed: () => {
      if (!isClientClosed) closing = closeSoon(client)
    }
  } satisfies TransportOwner
}
