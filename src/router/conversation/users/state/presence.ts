/*
 * The replicated record of where each user is connected, which the leader uses to address its
 * pushes. A *route* is one connection: a device, a gateway instance and a connection id. Gateways
 * register and unregister routes, but their requests may arrive late or twice. A device therefore
 * numbers its connections with `connSeq`.
 *
 * Invariants:
 * - A device has at most one route, and a live route is never replaced by a lower `connSeq`.
 * - Unregistering removes only that exact connection, never its successor.
 * - A route counts only while its gateway instance is alive (`Transfers`, `Leases`). Dead routes
 *   are filtered on reading, so a gateway's crash needs no write for each of its users.
 */

import type { ErrorCode } from '@ringset/base'
import { type ByteReader, type ByteWriter, uint } from '@ringset/base/encoding'
import { type Route, route as routeField } from '@ringset/protocol/packets'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { Transfers } from './transfers.ts'

/** A route with its sign-in. `signInId` is the issue time of the connection's token. */
export type SignedInRoute = Route & { readonly signInId: number }

interface PresenceRow extends Row {
  routes: SignedInRoute[]
  /**
   * For each device class, the connection most recently replaced by another device. It is kept only
   * while the user has routes.
   */
  lastReplaced: readonly Route[]
}

/**
 * The result of a registration: the replaced routes, or the reason for a refusal. `newerConnSeq`
 * belongs to the device's current connection.
 */
export type Registration =
  | { readonly replaced: readonly Route[] }
  | { readonly newerConnSeq: number }
  | { readonly error: ErrorCode }

/** The estimated memory of a route, including its strings. */
const routeBytes = 320
const signInId = uint()
const noRoutes: readonly SignedInRoute[] = []

export const presenceRows = 'presence'

/** Maps each uid to the connections of the user's devices. */
export class Presence extends SlotTable<PresenceRow> {
  readonly #transfers: Transfers
  readonly #onChange: (slot: number, uid: string) => void

  constructor(
    catalog: RowCatalog,
    transfers: Transfers,
    onChange: (slot: number, uid: string) => void
  ) {
    super(catalog, {
      name: presenceRows,
      version: 1,
      holds: 'content',
      grantsAccess: false,
      // Routes do not move with their slot: the devices reconnect to a gateway of the new set.
      move: 'discarded',
      of: rowOwners.name,
      extraBytes: row => routeBytes * (row.routes.length + row.lastReplaced.length),
      blank: key => ({ key, dirty: false, routes: [], lastReplaced: noRoutes }),
      read: readPresence,
      write: writePresence
    })
    this.#transfers = transfers
    this.#onChange = onChange
  }

  /** Returns the user's routes that point to live gateway instances. */
  routes(rows: RowReader, slot: number, uid: string): readonly SignedInRoute[] {
    const { routes } = this.ofSlot(rows, slot, uid)
    if (routes.length === 0) return noRoutes
    for (const route of routes) {
      if (!this.#alive(rows, route)) return this.#onlyAlive(rows, routes)
    }
    return routes
  }

  #onlyAlive(rows: RowReader, routes: readonly SignedInRoute[]): SignedInRoute[] {
    return routes.filter(route => this.#alive(rows, route))
  }

  /**
   * Registers a route. A device's newest connection wins: a lower connSeq never overwrites a higher
   * connSeq. If the user exceeds `devicesMax` devices of the class, the new device replaces the
   * oldest. A delayed request is refused if it comes from the most recently replaced connection, or
   * from an earlier connection of that device. Routes to dead instances never cause a refusal.
   */
  register(
    rows: RowReader,
    slot: number,
    uid: string,
    route: SignedInRoute,
    devicesMax: number
  ): Registration {
    const admitted = this.#transfers.admit(rows, route.transferId, route.transferBootId)
    if (admitted === undefined) return { error: 'OVERLOADED' }
    if (!admitted) return { error: 'TRANSFER_EXPIRED' }
    const row = this.ofSlot(rows, slot, uid)
    if (row.lastReplaced.some(other => isNoLater(route, other))) return { error: 'DEVICE_REPLACED' }
    const kept: SignedInRoute[] = []
    const replaced: Route[] = []
    for (const other of row.routes) {
      if (!this.#alive(rows, other)) continue
      if (other.deviceId === route.deviceId) {
        if (other.connSeq > route.connSeq) return { newerConnSeq: other.connSeq }
        if (!sameConnection(other, route)) replaced.push(other)
      } else {
        kept.push(other)
      }
    }
    // The routes are in the order of their registration, so the oldest devices of the class come
    // first.
    const ofClass = kept.filter(other => other.class === route.class)
    const oldest = ofClass.slice(0, Math.max(0, ofClass.length + 1 - devicesMax))
    if (oldest.length > 0) {
      const others = row.lastReplaced.filter(replaced => replaced.class !== route.class)
      row.lastReplaced = [...others, oldest.at(-1)!]
    }
    row.routes = [...kept.filter(other => !oldest.includes(other)), route]
    this.touch(row)
    this.#onChange(slot, uid)
    return { replaced: [...replaced, ...oldest] }
  }

  /**
   * Deletes a route if both its device and its connection match.
   * @returns false if this exact connection is not registered.
   */
  unregister(rows: RowReader, slot: number, uid: string, route: Route): boolean {
    const row = this.ofSlot(rows, slot, uid)
    const kept = row.routes.filter(
      other =>
        this.#alive(rows, other) &&
        !(other.deviceId === route.deviceId && sameConnection(other, route))
    )
    const removed = row.routes.some(
      other => other.deviceId === route.deviceId && sameConnection(other, route)
    )
    if (kept.length !== row.routes.length) {
      row.routes = kept
      if (kept.length === 0) row.lastReplaced = noRoutes
      this.touch(row)
      this.#onChange(slot, uid)
    }
    return removed
  }

  /** Removes all of a user's routes, and returns those that pointed to live gateway instances. */
  clear(rows: RowReader, slot: number, uid: string): readonly Route[] {
    const row = this.ofSlot(rows, slot, uid)
    const alive = this.routes(rows, slot, uid)
    if (row.routes.length === 0) return alive
    row.routes = []
    row.lastReplaced = noRoutes
    this.touch(row)
    this.#onChange(slot, uid)
    return alive
  }

  #alive(rows: RowReader, route: Route): boolean {
    return this.#transfers.alive(rows, route.transferId, route.transferBootId)
  }
}

export function sameConnection(a: Route, b: Route): boolean {
  return (
    a.connId === b.connId &&
    a.connSeq === b.connSeq &&
    a.transferBootId === b.transferBootId &&
    a.transferId === b.transferId
  )
}

/**
 * Whether `route` is the connection `than` or an earlier connection of the same device. If the
 * device's clock went back, the gateways' timestamps decide.
 */
function isNoLater(route: Route, than: Route): boolean {
  if (sameConnection(route, than)) return true
  const { deviceId, connSeq, sinceMs } = than
  return route.deviceId === deviceId && route.connSeq < connSeq && route.sinceMs <= sinceMs
}

function readPresence(row: PresenceRow, reader: ByteReader): void {
  const routes = readRoutes(reader)
  row.lastReplaced = readRoutes(reader)
  row.routes = routes.map(route => ({ ...route, signInId: signInId.read(reader) }))
}

function readRoutes(reader: ByteReader): Route[] {
  const count = reader.u8()
  return Array.from({ length: count }, () => routeField.read(reader))
}

function writePresence(row: PresenceRow, writer: ByteWriter): void {
  if (row.routes.length === 0) return
  writeRoutes(writer, row.routes)
  writeRoutes(writer, row.lastReplaced)
  for (const route of row.routes) signInId.write(writer, route.signInId)
}

function writeRoutes(writer: ByteWriter, routes: readonly Route[]): void {
  writer.u8(routes.length)
  for (const route of routes) routeField.write(writer, route)
}
