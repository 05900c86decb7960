import { mkdirSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { RingsetError } from '@ringset/base'
import type { DataFolder } from '@ringset/control/config'
import { replaceFile, textOf } from '@ringset/control/machine'
import { holderLives, ownHolder } from './launch-lock.ts'

/** A change that a drill must undo at its end. For a `slot` change, `home` is the original set. */
export type OpenChange =
  | { readonly kind: 'node' | 'gateway' | 'zone' | 'user' | 'group'; readonly id: string }
  | { readonly kind: 'slot'; readonly id: string; readonly home: string }

/** The drill, and its connection to the cluster. */
export interface DrillIdentity {
  readonly scenario: string
  /** Control address, if the drill does not use the data directory. */
  readonly connect?: string | undefined
  readonly credential?: string | undefined
}

export interface DrillRecord extends DrillIdentity {
  readonly version: 1
  /** The identity of the drill's process, in the same format as in a lock file. */
  readonly holder: string
  readonly changes: readonly OpenChange[]
}

/**
 * Changes that a drill has made to a cluster and not undone yet. Each change is written to
 * `drill.json` first, so that `ringset doctor` and `ringset chaos undo` find it if the drill is
 * killed.
 */
export class OpenChanges {
  readonly #changes = new Map<string, OpenChange>()
  readonly #file: string | undefined
  readonly #drill: DrillIdentity

  /** @param folder where to record changes. Omit it if the cluster is torn down after the drill. */
  constructor(folder?: DataFolder, drill: DrillIdentity = { scenario: '' }) {
    this.#file = folder?.drillFile
    this.#drill = drill
  }

  /**
   * Records changes, and must be called before they are made. If a slot moves again, its original
   * set is kept.
   */
  begin(changes: readonly OpenChange[]): void {
    const before = this.#changes.size
    for (const change of changes) {
      const key = keyOf(change)
      if (!this.#changes.has(key)) this.#changes.set(key, change)
    }
    if (this.#changes.size > before) this.#save()
  }

  /** Removes changes from the record after they have been undone. */
  end(changes: readonly Pick<OpenChange, 'kind' | 'id'>[]): void {
    const ended = changes.filter(change => this.#changes.delete(keyOf(change)))
    if (ended.length > 0) this.#save()
  }

  of<K extends OpenChange['kind']>(kind: K): (OpenChange & { kind: K })[] {
    const all = [...this.#changes.values()]
    return all.filter((change): change is OpenChange & { kind: K } => change.kind === kind)
  }

  #save(): void {
    if (this.#file === undefined) return
    if (this.#changes.size === 0) {
      rmSync(this.#file, { force: true })
      return
    }
    const changes = [...this.#changes.values()]
    const record: DrillRecord = { version: 1, ...this.#drill, holder: ownHolder(), changes }
    // With a control address, the folder may not exist yet.
    mkdirSync(dirname(this.#file), { recursive: true, mode: 0o700 })
    replaceFile(this.#file, `${JSON.stringify(record)}\n`)
  }
}

/**
 * Reads the drill record. Returns undefined if no drill has changes to undo. Throws RECORD_DAMAGED.
 */
export function readDrill(folder: DataFolder): DrillRecord | undefined {
  const text = textOf(folder.drillFile)
  if (text === undefined) return undefined
  try {
    const record = JSON.parse(text) as DrillRecord
    const { version, holder, changes } = record
    if (version === 1 && typeof holder === 'string' && changes.every(isChange)) return record
  } catch {
    // Invalid JSON is reported like any invalid content below.
  }
  const file = folder.drillFile
  throw new RingsetError('RECORD_DAMAGED', `${file} is malformed`, { file })
}

function isChange(change: OpenChange): boolean {
  if (typeof change.id !== 'string') return false
  if (change.kind === 'slot') return typeof change.home === 'string'
  return ['node', 'gateway', 'zone', 'user', 'group'].includes(change.kind)
}

export function drillLives({ holder }: DrillRecord): boolean {
  return holderLives(holder)
}

/** Formats changes, for example `nodes ended or paused: s1-a; slots moved to other sets: 12`. */
export function changesText(changes: readonly OpenChange[]): string {
  const ids = (kind: OpenChange['kind']): string[] =>
    changes.filter(change => change.kind === kind).map(({ id }) => id)
  const nodes = ids('node')
  const gateways = ids('gateway')
  const zones = ids('zone')
  const slots = ids('slot')
  const created = ids('user').length + ids('group').length
  return [
    ...(nodes.length === 0 ? [] : [`nodes killed or paused: ${nodes.join(', ')}`]),
    ...(gateways.length === 0 ? [] : [`gateways draining: ${gateways.join(', ')}`]),
    ...(zones.length === 0 ? [] : [`zones drained: ${zones.join(', ')}`]),
    ...(slots.length === 0 ? [] : [`slots moved to other sets: ${slots.length}`]),
    ...(created === 0 ? [] : [`test users and groups: ${created}`])
  ].join('; ')
}

function keyOf({ kind, id }: Pick<OpenChange, 'kind' | 'id'>): string {
  return `${kind} ${id}`
}
