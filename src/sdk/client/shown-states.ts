import type { ConnectionState } from './api.ts'
import type { ClientState } from './core-env.ts'

/** The state of the core as the application sees it. */
export const shownStates: Readonly<Record<ClientState, ConnectionState>> = {
  connecting: 'connecting',
  waiting: 'connecting',
  connected: 'connected',
  kicked: 'closed',
  failed: 'closed',
  closed: 'closed'
}
