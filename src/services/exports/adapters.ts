/** The archive, hooks and HTTP handler endpoints. */

export { Archive } from '../adapters/archive/archive.ts'
export { readRanges } from '../adapters/archive/archive-history.ts'
export type { Sql } from '../adapters/archive/database.ts'
export { tryVerification } from '../adapters/archive/database-connection.ts'
export { acceptGaps, listGaps, UnrecordedGaps } from '../adapters/archive/gaps.ts'
export { type Decoded, decoded } from '../adapters/archive/message-rows.ts'
export { RouterArchive, requestRefill } from '../adapters/archive/router-archive.ts'
export { checkServer } from '../adapters/archive/schema.ts'
export { afterErasure, fillGaps, replaceMessages } from '../adapters/archive/store-messages.ts'
export { fence, finish, sweep, whileFenced } from '../adapters/archive/take-over.ts'
export { HttpEndpoints } from '../adapters/handlers/http-endpoints.ts'
export { HookService } from '../adapters/hooks/hooks.ts'
