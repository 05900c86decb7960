import { RingsetError } from '@ringset/base'
import type { EndpointId, RoleEnv } from '@ringset/protocol'
import type { PayloadOf, RequestKind, UserChange } from '@ringset/protocol/packets'
import { RouteRole, UserChanges } from '@ringset/route-client'

export const operatorEndpoint = (nodeId: string): EndpointId => `control/${nodeId}`

/**
 * The part of a node's control interface that changes users. Simulates the host's `RouteHandler`.
 */
export class SimOperator extends RouteRole {
  readonly #users: UserChanges

  constructor(env: RoleEnv) {
    super(env)
    this.#users = new UserChanges(env, this.route)
  }

  /**
   * @param done called with whether the change definitely took effect. Not called if the node
   * crashes first.
   */
  change(
    uid: string,
    change: UserChange,
    deadlineMs: number,
    done: (ok: boolean, isPartial?: boolean) => void
  ): void {
    this.#users.change(uid, change, {
      deadlineMs,
      onDone: result =>
        result instanceof RingsetError ? done(false) : done(true, result.payload.isPartial)
    })
  }

  /**
   * Sends a request to the set that owns a name, with the permissions of a service. See `change`.
   */
  ask<K extends RequestKind>(
    key: string,
    kind: K,
    payload: PayloadOf<K>,
    deadlineMs: number,
    done: (ok: boolean) => void
  ): void {
    const onDone = (result: object): void => done(!(result instanceof RingsetError))
    this.route.request({ key }, kind, payload, { deadlineMs, onDone })
  }
}
