import { RingsetError } from '@ringset/base'
import type { AnyUserChange } from '@ringset/protocol/packets'
import type { RouteClient } from './route-client.ts'
import type { RequestOptions, RouteEnv } from './route-types.ts'

/**
 * Kicks, signs out, bans and unbans users. Each change includes the number of earlier changes,
 * which is read first, so a delayed request cannot undo a later change.
 */
export class UserChanges {
  readonly #env: RouteEnv
  readonly #route: RouteClient

  constructor(env: RouteEnv, route: RouteClient) {
    this.#env = env
    this.#route = route
  }

  /** Applies a change to a user. Takes the same options as `RouteClient.request`. */
  change(uid: string, change: AnyUserChange, options: RequestOptions<'USER_CHANGE'>): void {
    const { deadlineMs, onDone } = options
    const deadlineAtMs = this.#env.nowMs() + deadlineMs
    const place = { key: uid }
    const decide = (after: number): void => {
      const leftMs = deadlineAtMs - this.#env.nowMs()
      const payload = { uid, change, after }
      this.#route.request(place, 'USER_CHANGE', payload, { ...options, deadlineMs: leftMs })
    }
    const read: RequestOptions<'LOOKUP'> = {
      ...options,
      onDone: result => {
        if (result instanceof RingsetError) onDone(result)
        else decide(result.payload.users[0]!.changes)
      }
    }
    this.#route.request(place, 'LOOKUP', { uids: [uid] }, read)
  }
}
