import type { RouterLimits } from '../limits.ts'
import type { DeletionClock } from '../messaging/retention/leader/deletion-clock.ts'
import type { Admission, RouterParts } from './admission.ts'
import type { Proposals } from './proposals.ts'
import type { Proposer } from './proposer.ts'
import type { Replies } from './replies.ts'
import type { SessionRoutes } from './session-routes.ts'

/** The dependencies that the leader's components share. */
export interface SharedPorts {
  readonly parts: RouterParts
  readonly limits: RouterLimits
  readonly admission: Admission
  readonly routes: SessionRoutes
  readonly proposals: Proposals
  readonly proposer: Proposer
  readonly replies: Replies
  readonly clock: DeletionClock
}
