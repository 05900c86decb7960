import type { TurnEnd } from './packet-stream.ts'

/** The `TurnEnd` for a process without roles. A node has its own: see `RoleRunner`. */
export const turnEnd: TurnEnd = run => void setImmediate(run)
