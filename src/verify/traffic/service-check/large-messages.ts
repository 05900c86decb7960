import type { ClusterConfig } from '@ringset/control/config'

type Limits = Pick<
  ClusterConfig['limits'],
  'bodyBytes' | 'sendBytesPerSecondPerUser' | 'readBytesPerSecondPerUser'
>

/** The default of `limits.bodyBytes`. */
const largestBytes = 65_536
/** The large reads needed per second. A returning user reads 16 and then rereads half of them. */
const readsPerSecond = 32

/**
 * Size of the largest messages of the check. Gateways delay a user for at most a second because of
 * them, so the timeouts of the check apply to every configuration.
 */
export function largeMessageBytes(limits: Limits): number {
  const { bodyBytes, sendBytesPerSecondPerUser, readBytesPerSecondPerUser } = limits
  // Skip limits of 0, which are disabled.
  const budgets = [sendBytesPerSecondPerUser, readBytesPerSecondPerUser / readsPerSecond]
  return Math.floor(Math.min(largestBytes, bodyBytes, ...budgets.filter(bytes => bytes > 0)))
}
