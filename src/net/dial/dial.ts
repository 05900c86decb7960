/*
 * Opens the outbound TCP connections of nodes, tools and the Node SDKs, as in RFC 8305 ("Happy
 * Eyeballs"). Node's own `autoSelectFamily` abandons each address when it starts the next one, so
 * it never connects if a round trip takes longer than that delay and the last address is unusable.
 */

import type { LookupAddress } from 'node:dns'
import { isIP, type LookupFunction, type Socket } from 'node:net'
import type { HostPort } from '../address.ts'
import { HostNames } from './host-names.ts'

/** The "Connection Attempt Delay" of RFC 8305, section 5. */
const staggerMs = 250
const avoidMs = 60_000
const avoidedMax = 1_000

const hostNames = new HostNames()
/** Maps `ADDRESS PORT` to the time of its last `avoid` call, oldest first. */
const avoided = new Map<string, number>()

export interface DialOptions<S extends Socket> {
  /** Begins a TCP or TLS connection to an IP address. */
  connect(to: HostPort): S
  /** The TCP handshake timeout per address, excluding name resolution. */
  readonly timeoutMs: number
  readonly signal?: AbortSignal | undefined
  /** Replaces name resolution, for a caller that may use only some addresses. */
  readonly lookup?: LookupFunction | undefined
}

/** Thrown when none of a host's addresses accepted a connection. */
export class DialError extends Error {
  /** The system's error code for the first address. */
  readonly code: string | undefined
  /**
   * True if nothing is listening on the port: all addresses are up to date, and all refused the
   * connection.
   */
  readonly isRefused: boolean

  constructor(errors: readonly NodeJS.ErrnoException[], isStale: boolean) {
    super(errors.map(({ message }) => message).join('; '), { cause: errors[0] })
    this.code = errors[0]?.code
    const reached = errors.filter(({ code }) => code !== 'ENETUNREACH' && code !== 'EADDRNOTAVAIL')
    this.isRefused =
      !isStale && reached.length > 0 && reached.every(({ code }) => code === 'ECONNREFUSED')
  }
}

/**
 * Resolves with the first socket that completes its TCP handshake. Rejects with a `DialError`, a
 * DNS error, or the signal's abort reason.
 */
export async function dial<S extends Socket>(to: HostPort, options: DialOptions<S>): Promise<S> {
  if (isIP(to.host)) return await race([to], false, options)
  const { addresses, isStale } = options.lookup
    ? { addresses: await allOf(options.lookup, to.host), isStale: false }
    : await hostNames.resolve(to.host)
  return await race(ordered(addresses, to.port), isStale, options)
}

function allOf(lookup: LookupFunction, host: string): Promise<LookupAddress[]> {
  return new Promise((resolve, reject) => {
    lookup(host, { all: true }, (error, found) =>
      error ? reject(error) : resolve(found as LookupAddress[])
    )
  })
}

/**
 * Makes later connections try the other addresses of a host first, for a minute. Use it for a
 * server that accepts connections but does not serve them.
 * @param to an IP address and a port.
 * @returns a function that reverts this.
 */
export function avoid({ host, port }: HostPort): () => void {
  const key = `${host} ${port}`
  avoided.delete(key)
  if (avoided.size >= avoidedMax) avoided.delete(avoided.keys().next().value!)
  avoided.set(key, performance.now())
  return () => void avoided.delete(key)
}

/**
 * Alternates the address families, and otherwise keeps the resolver's order. Avoided addresses come
 * last.
 */
function ordered(addresses: readonly LookupAddress[], port: number): HostPort[] {
  const expiredAtMs = performance.now() - avoidMs
  return addresses
    .map(({ address: host, family }, i) => ({
      host,
      turn: addresses.slice(0, i).filter(earlier => earlier.family === family).length,
      avoidedAtMs: Math.max(avoided.get(`${host} ${port}`) ?? expiredAtMs, expiredAtMs)
    }))
    .sort((a, b) => a.avoidedAtMs - b.avoidedAtMs || a.turn - b.turn)
    .map(({ host }) => ({ host, port }))
}

function race<S extends Socket>(
  targets: readonly HostPort[],
  isStale: boolean,
  { connect, timeoutMs, signal }: DialOptions<S>
): Promise<S> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    const pending = new Map<S, NodeJS.Timeout>()
    const errors: Error[] = []
    let started = 0
    let stagger: NodeJS.Timeout | undefined

    const settle = (winner: S | undefined, error?: unknown): void => {
      clearTimeout(stagger)
      signal?.removeEventListener('abort', onAbort)
      for (const [socket, timer] of pending) {
        clearTimeout(timer)
        if (socket !== winner) socket.destroy()
      }
      pending.clear()
      if (winner === undefined) reject(error)
      else resolve(winner)
    }
    const onAbort = (): void => settle(undefined, signal!.reason)

    const startNext = (): void => {
      clearTimeout(stagger)
      const target = targets[started++]
      if (target === undefined) {
        if (pending.size === 0) settle(undefined, new DialError(errors, isStale))
        return
      }
      const socket = connect(target)
      const fail = (error: Error): void => {
        clearTimeout(pending.get(socket))
        if (!pending.delete(socket)) return
        socket.destroy()
        errors.push(error)
        startNext()
      }
      // Defer the failure: after a process stall, timers fire before pending `connect` events.
      const expire = (): void => void setImmediate(fail, timeoutError(target))
      pending.set(socket, setTimeout(expire, timeoutMs))
      socket.on('error', fail).once('connect', () => settle(socket))
      if (started < targets.length) stagger = setTimeout(startNext, staggerMs)
    }

    signal?.addEventListener('abort', onAbort)
    startNext()
  })
}

function timeoutError({ host }: HostPort): Error {
  return Object.assign(new Error(`no response from ${host}`), { code: 'ETIMEDOUT' })
}
