import type { EndpointId, Role } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { RouteClient } from './route-client.ts'
import type { RouteEnv } from './route-types.ts'

/** A role that only sends requests to routers, and serves no requests itself. */
export class RouteRole implements Role {
  protected readonly route: RouteClient

  constructor(env: RouteEnv) {
    this.route = new RouteClient(env)
  }

  start(): void {}

  tick(): void {
    this.route.tick()
  }

  onPacket(from: EndpointId, received: Packet): void {
    this.route.onPacket(from, received)
  }

  onPeer(peer: EndpointId, up: boolean): void {
    this.route.onPeer(peer, up)
  }

  onTable(): void {
    this.route.onTable()
  }

  flush(): void {}

  stopping(): boolean {
    return true
  }
}
