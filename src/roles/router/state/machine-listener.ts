import type { Route } from '../../../protocol/packets/layouts.ts'
import type { SessionRow } from './sessions/sessions.ts'

/** Observes entries while they are applied. Must not change rows. */
export interface MachineListener {
  /**
   * A message was added to a timeline, or is the first for a member here. Never change `message`.
   */
  appended(row: SessionRow, msgid: number, message: Buffer): void
  /** Positions in a session have changed. @param members bit i = member i sees the change. */
  changed(row: SessionRow, members: number): void
  queued(targetSet: string, position: number, session: string, message: Buffer): void
  /** @param replaced the connections that the route replaced. */
  registered(route: Route, replaced: readonly Route[]): void
  /** An operator has ended these connections. */
  ended(routes: readonly Route[], reason: 'kicked' | 'blocked'): void
  /** The connection has ended, whether it still had a route or not. */
  unregistered(route: Route): void
}
