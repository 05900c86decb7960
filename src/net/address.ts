import type { Server } from 'node:net'
import { assert, type ErrorCode, type Log, lacksDescriptors, RingsetError } from '@ringset/base'

export interface HostPort {
  readonly host: string
  readonly port: number
}

/** A process's address and its expected node id. The id is empty if it is unknown. */
export interface DialedAddress {
  readonly address: string
  readonly nodeId: string
}

/**
 * Parses `node@host:port`, where the node is optional. Throws CONFIG_INVALID
 * for an invalid address.
 */
export function parseDialed(text: string): DialedAddress {
  const at = text.indexOf('@')
  const address = text.slice(at + 1)
  parseAddress(address)
  return { address, nodeId: text.slice(0, Math.max(0, at)) }
}

/** Whether `parseDialed` accepts the text. */
export function isDialable(text: string): boolean {
  try {
    parseDialed(text)
    return true
  } catch {
    return false
  }
}

/**
 * Parses `host:port` or `[v6]:port`, optionally with the prefix `tcp://`. Throws CONFIG_INVALID for
 * anything else.
 */
export function parseAddress(address: string): HostPort {
  const match = /^(?:tcp:\/\/)?(?:\[([0-9a-fA-F:.]+)\]|([^[\]:/\s]+)):(\d{1,5})$/.exec(address)
  const host = match?.[1] ?? match?.[2]
  const port = Number(match?.[3])
  if (host === undefined || port < 1 || port > 65_535) {
    throw new RingsetError('CONFIG_INVALID', 'an address must be host:port', {
      address: address.slice(0, 300)
    })
  }
  return { host, port }
}

/**
 * The length of the accept queue. The kernel caps it at its own limit. Beyond Node's default of
 * 511, clients in a reconnect storm would wait for a retransmitted SYN.
 */
export const listenBacklog = 65_535

/**
 * Resolves with the bound port (port 0 selects a free one). Rejects with a `listenFailure`. Later
 * errors of the server are logged.
 */
export function listenOn(server: Server, at: HostPort, log: Log): Promise<HostPort> {
  return new Promise((resolve, reject) => {
    server.on('error', cause => {
      const facts = { host: at.host, port: at.port }
      log.error('listener_failed', { ...facts, cause: cause.message })
      reject(listenFailure(cause, at))
    })
    server.listen(at.port, at.host, listenBacklog, () => {
      const address = server.address()
      assert(typeof address === 'object' && address !== null, 'a listening server has a port')
      resolve({ host: at.host, port: address.port })
    })
  })
}

/**
 * Returns the error for a failed `listen`: ALREADY_RUNNING when another process uses the port,
 * NO_DESCRIPTORS, or CONFIG_INVALID.
 */
export function listenFailure(cause: unknown, { host, port }: HostPort): RingsetError {
  const { code } = cause as NodeJS.ErrnoException
  const fail = (as: ErrorCode, reason: string): RingsetError =>
    new RingsetError(as, `cannot listen on port ${port} of ${host}${reason}`, { host, port }, cause)
  if (lacksDescriptors(cause)) return fail('NO_DESCRIPTORS', '')
  if (code === 'EACCES') {
    return fail('CONFIG_INVALID', ': ports below 1024 need the capability CAP_NET_BIND_SERVICE')
  }
  if (code === 'EADDRNOTAVAIL' || code === 'ENOTFOUND') {
    return fail(
      'CONFIG_INVALID',
      ": the node's `host` is not an address of this machine; see `listenHost`"
    )
  }
  return fail('ALREADY_RUNNING', '')
}
