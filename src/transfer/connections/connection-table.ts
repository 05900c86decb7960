import { assert } from '@ringset/base'
import { type PartitionConnections, partitionOf } from '@ringset/protocol/features'
import { probePrefix } from '@ringset/protocol/records'
import type { SlotSpace } from '@ringset/routing-table'
import type { Connection } from './connection.ts'

/** The connections of a gateway by id and by device. */
export class ConnectionTable {
  readonly #byId = new Map<number, Connection>()
  readonly #byDevice = new Map<string, Connection>()
  /** Number of open connections by uid. */
  readonly #ofUser = new Map<string, number>()
  /** The number of open connections per partition of `#space`, excluding probes. */
  readonly #ofPartition = new Map<string, number>()
  #space: SlotSpace | undefined

  /** Number of users with an open connection. */
  get users(): number {
    return this.#ofUser.size
  }

  /** Returns the number of connections that a user has open. */
  countOf(uid: string): number {
    return this.#ofUser.get(uid) ?? 0
  }

  /** Open connection counts by partition; undefined if none. Recounted only after a split. */
  byPartition(space: SlotSpace | undefined): PartitionConnections[] | undefined {
    if (space && (!this.#space || space.splits?.length !== this.#space.splits?.length)) {
      this.#space = space
      this.#ofPartition.clear()
      for (const [uid, count] of this.#ofUser) this.#countInPartition(uid, count)
    }
    if (this.#ofPartition.size === 0) return undefined
    return [...this.#ofPartition].map(([partition, connections]) => ({ partition, connections }))
  }

  get size(): number {
    return this.#byId.size
  }

  get(connId: number): Connection | undefined {
    return this.#byId.get(connId)
  }

  /** Returns a copy of the list, so that connections can be removed while iterating. */
  all(): Connection[] {
    return [...this.#byId.values()]
  }

  /** Adds a connection in phase `new`. */
  add(connection: Connection): void {
    this.#byId.set(connection.connId, connection)
  }

  ofDevice(uid: string, deviceId: string): Connection | undefined {
    return this.#byDevice.get(deviceKey(uid, deviceId))
  }

  /** Moves a connection from `opening` to `open`, making it its device's current connection. */
  open(connection: Connection): void {
    assert(connection.phase === 'opening', 'a connection opens once, after its registration')
    connection.phase = 'open'
    this.#byDevice.set(keyOf(connection), connection)
    this.#countUser(connection.uid, 1)
  }

  /** Removes a connection in any phase, and marks it as `closed`. */
  remove(connection: Connection): void {
    if (!this.#byId.delete(connection.connId)) return
    if (connection.phase === 'open') this.#countUser(connection.uid, -1)
    connection.phase = 'closed'
    connection.unacked = undefined
    connection.watch?.end()
    for (const room of connection.rooms ?? []) room.leave(connection)
    if (connection.route === undefined) return
    const key = keyOf(connection)
    if (this.#byDevice.get(key) === connection) this.#byDevice.delete(key)
  }

  #countUser(uid: string, change: number): void {
    add(this.#ofUser, uid, change)
    this.#countInPartition(uid, change)
  }

  #countInPartition(uid: string, change: number): void {
    if (this.#space === undefined || uid.startsWith(probePrefix)) return
    add(this.#ofPartition, partitionOf(uid, this.#space), change)
  }
}

function add(counts: Map<string, number>, key: string, change: number): void {
  const count = (counts.get(key) ?? 0) + change
  assert(count >= 0, 'only counted connections are removed')
  if (count > 0) counts.set(key, count)
  else counts.delete(key)
}

const keyOf = (connection: Connection): string =>
  deviceKey(connection.uid, connection.route?.deviceId ?? '')

// Neither the uid nor the device id may contain control characters, so the key is unambiguous.
const deviceKey = (uid: string, deviceId: string): string => `${uid}\n${deviceId}`
