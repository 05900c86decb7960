import { connect } from 'node:net'
import { signalWithTimeout } from '@ringset/base/async'
import type { HostPort } from '../address.ts'

/**
 * Tests whether a server process is running, with only the smallest TCP packets. It connects, and
 * closes its own direction. The kernel acknowledges both even for a frozen process, but only a
 * running one closes the other direction. Never rejects.
 */
export function closesWithin(server: HostPort, timeoutMs: number): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect({ ...server, signal: signalWithTimeout(undefined, timeoutMs) })
    socket.on('error', () => resolve(false)).once('end', () => resolve(true))
    socket.resume().unref().end()
  })
}
