import { RingsetError } from '@ringset/base/errors.ts'
import type { ClientEvents, ConnectionState } from '../api.ts'
import type { ClientCore } from '../client-core.ts'
import type { ClientState } from '../core-env.ts'
import type { Emitter } from '../emitter.ts'

/** The state of the core as the application sees it. */
export const shownStates: Readonly<Record<ClientState, ConnectionState>> = {
  connecting: 'connecting',
  waiting: 'connecting',
  connected: 'connected',
  kicked: 'closed',
  failed: 'closed',
  closed: 'closed'
}

/**
 * Starts a core. Resolves when it is connected and its device has started. The device may have to
 * start over after connecting, if its stored positions belong to another cluster.
 */
export function firstConnection(
  core: ClientCore,
  events: Emitter<ClientEvents>,
  start: { readonly done: Promise<void> }
): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = events.on('state', ({ state, error }) => {
      if (state === 'connecting') return
      if (state === 'connected') start.done.then(resolve, reject).finally(stop)
      else {
        stop()
        reject(error ?? new RingsetError('CANCELLED'))
      }
    })
    core.start()
  })
}
