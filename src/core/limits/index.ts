/** The public interface for rate limits, concurrency limits, and the ranking of gateways. */

export { AdaptiveWindow } from './adaptive-window.ts'
export { type Budget, type Waiter, waitMaxMs } from './budget.ts'
export { gatewayRank, gatewayRanks } from './gateway-rank.ts'
export { featureLimit } from './limit-table.ts'
export { LimitedCallers } from './limited-callers.ts'
export { Limiter, type LimiterEnv, limiterEnv } from './limiter.ts'
export { type Congestion, LinkWindow } from './link-window.ts'
export { SentBytes, type SentRates } from './sent-bytes.ts'
export { SharedPool } from './shared-pool.ts'
export { TenantReads } from './tenant-reads.ts'
export { noTenant, TenantWork } from './tenant-work.ts'
