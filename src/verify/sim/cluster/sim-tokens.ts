import type { VerifyToken } from '@ringset/transfer'
import type { SimContext } from '../context.ts'
import type { SimProcess } from './sim-process.ts'

/** Issues a token that contains the uid and an expiry in virtual time. */
export function issueToken({ kernel, swarm }: SimContext, uid: string): string {
  return `${uid} ${swarm.tokenMs === 0 ? Number.POSITIVE_INFINITY : kernel.nowMs() + swarm.tokenMs}`
}

export const tokenExpiryMs = (token: string): number => Number(token.split(' ')[1])

/** Verifies tokens in virtual time, as node clocks may differ by more than a token's lifetime. */
export function verifierOf(process: SimProcess): VerifyToken {
  return token => {
    const leftMs = tokenExpiryMs(token) - process.world.kernel.nowMs()
    if (leftMs <= 0) return 'TOKEN_EXPIRED'
    // For the same reason, each use counts as a new token, and as newer than every ban.
    const issuedAtMs = 2 ** 48 + Math.floor(process.world.kernel.nowMs())
    return { uid: token.split(' ')[0]!, issuedAtMs, expiresAtMs: process.wallMs() + leftMs }
  }
}
