import { bool, id48, list, struct } from '@ringset/base/encoding'
import { name } from '@ringset/protocol/packets'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'

/** One incarnation of a gateway process. */
export interface TransferInstance {
  readonly transferId: string
  readonly transferBootId: number
  alive: boolean
}

interface TransfersRow extends Row {
  readonly instances: Map<string, TransferInstance>
}

const stored = list(struct({ transferId: name, transferBootId: id48(), alive: bool() }))
/** Maximum number of stored instances; the longest-dead instances are dropped first. */
export const instancesMax = 2_048

/**
 * Caches instance ids by boot id. Every delivery needs the id, and formatting a 48-bit number is
 * slow.
 */
const knownIds = new Map<number, { readonly transferId: string; readonly id: string }>()

export function instanceId(transferId: string, transferBootId: number): string {
  const known = knownIds.get(transferBootId)
  if (known?.transferId === transferId) return known.id
  if (knownIds.size >= instancesMax) knownIds.clear()
  const id = `${transferBootId}/${transferId}`
  knownIds.set(transferBootId, { transferId, id })
  return id
}

/**
 * All gateway instances that ever registered a route here, in one row: an entry that marks an
 * instance dead drops all its routes at once.
 */
export class Transfers extends SetWideTable<TransfersRow> {
  /**
   * The number of instances that this process has seen expire. It is not part of the replicated
   * state.
   */
  expiries = 0

  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'transfers',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, instances: new Map() }),
      read: ({ instances }, reader) => {
        for (const instance of stored.read(reader)) {
          instances.set(instanceId(instance.transferId, instance.transferBootId), instance)
        }
      },
      write: ({ instances }, writer) => stored.write(writer, [...instances.values()])
    })
  }

  alive(rows: RowReader, transferId: string, transferBootId: number): boolean {
    return this.ofGroup(rows).instances.get(instanceId(transferId, transferBootId))?.alive === true
  }

  dead(rows: RowReader, transferId: string, transferBootId: number): boolean {
    return this.ofGroup(rows).instances.get(instanceId(transferId, transferBootId))?.alive === false
  }

  all(rows: RowReader): Iterable<TransferInstance> {
    return this.ofGroup(rows).instances.values()
  }

  /**
   * Adds an instance.
   * @returns false if it is dead, and undefined if there is no room for another live instance.
   */
  admit(rows: RowReader, transferId: string, transferBootId: number): boolean | undefined {
    const row = this.ofGroup(rows)
    const known = row.instances.get(instanceId(transferId, transferBootId))
    if (known !== undefined) return known.alive
    if (!makeRoom(row)) return undefined
    row.instances.set(instanceId(transferId, transferBootId), {
      transferId,
      transferBootId,
      alive: true
    })
    this.touch(row)
    return true
  }

  /** Marks an instance as dead permanently. @returns false if it was not known to be alive. */
  expire(rows: RowReader, transferId: string, transferBootId: number): boolean {
    const row = this.ofGroup(rows)
    const id = instanceId(transferId, transferBootId)
    const known = row.instances.get(id)
    if (known === undefined || !known.alive) return false
    known.alive = false
    this.expiries++
    // Move the instance to the end, so that dead instances are ordered by expiry time and the
    // oldest is dropped first.
    row.instances.delete(id)
    row.instances.set(id, known)
    this.touch(row)
    return true
  }
}

/**
 * Evicts the longest-dead instance if the limit is reached. Its routes still count as dead, because
 * only known live instances are alive.
 */
function makeRoom(row: TransfersRow): boolean {
  if (row.instances.size < instancesMax) return true
  for (const [id, instance] of row.instances) {
    if (instance.alive) continue
    row.instances.delete(id)
    return true
  }
  return false
}
