import { createHash } from 'node:crypto'
import type { Readable } from 'node:stream'
import { ignoring, RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { fileRecords } from '@ringset/protocol/records'
import { familyOf, mustBeProduction, type RoutingTable } from '@ringset/routing-table'
import { z } from 'zod'
import type { Collection } from '../foundation/records/collection.ts'
import type { Records } from '../foundation/records/records.ts'
import { type FileStore, markerName, type Presentation, type RawStore } from './file-store.ts'

export interface OwnerOptions {
  readonly records: Records
  table(): RoutingTable | undefined
  /**
   * This machine's host, if an entry point runs on it. The default folder of any other machine
   * never has files.
   */
  readonly entryHost?: string | undefined
  /** The ids of some attachments, if there are any. */
  someFiles?(): Promise<readonly string[]>
  /**
   * Called when a related cluster has taken over.
   * @param knownEpoch the routing table's epoch from before the store was read.
   */
  onTakenOver(knownEpoch: number): void
}

const markerSchema = z.object({
  /** The ids of the owning cluster's ancestors, followed by its own id. */
  family: z.array(z.string().regex(/^[0-9a-f]{12}$/)).min(1),
  /** The number of takeovers. It distinguishes a takeover from an old copy of the store. */
  term: z.int().min(0)
})

export interface Ownership {
  readonly relation: 'none' | 'own' | 'related' | 'unrelated'
  /** The owning cluster's id, or an empty string if the relation is `none`. */
  readonly owner: string
  readonly term: number
}

const termsOwner = '#file-store'

/**
 * A store that reads its marker for each write and each deletion. The marker names the cluster that
 * owns the store, so a replaced cluster cannot delete the files of its successor.
 */
export class OwnedStore implements FileStore {
  readonly raw: RawStore
  /** False for the folder in the data directory, which a trial may change too. */
  readonly isShared: boolean
  readonly #options: OwnerOptions
  /** The last term of each store that the cluster has owned. Unused while the marker is correct. */
  readonly #terms: Collection<number>
  readonly #key: string
  #isTermStored = false
  #isUseStored = false

  constructor(raw: RawStore, isShared: boolean, options: OwnerOptions) {
    this.raw = raw
    this.isShared = isShared
    this.#options = options
    this.#terms = options.records.collection(fileRecords.store)
    this.#key = createHash('sha256').update(raw.location).digest('hex')
  }

  async checkRoom(sizeBytes: number): Promise<void> {
    await this.check()
    await this.raw.checkRoom(sizeBytes)
  }

  /**
   * Stores a file. An upload can take a long time, so ownership of the store is checked again when
   * it finishes.
   */
  async put(id: string, content: Readable, sizeBytes: number): Promise<void> {
    await this.check()
    await this.raw.put(id, content, sizeBytes)
    await this.check()
  }

  async copy(fromId: string, toId: string): Promise<void> {
    await this.check()
    await this.raw.copy(fromId, toId)
  }

  async remove(id: string): Promise<void> {
    await this.check()
    await this.raw.remove(id)
  }

  address(
    id: string,
    presentation: Presentation,
    lifetimeMs: number,
    uid?: string
  ): Promise<string> {
    return this.raw.address(id, presentation, lifetimeMs, uid)
  }

  /**
   * Throws NOT_IN_PRODUCTION or FILE_STORE_NOT_OWNED unless the cluster may change the store now.
   * Claims a store that has no owner, unless the cluster has owned it before.
   */
  async check(): Promise<void> {
    const table = this.#table()
    if (this.isShared) mustBeProduction(table)
    const { relation, term } = await this.ownership()
    if (relation === 'own') {
      // The marker may have been written by a node that then crashed, or copied with the store.
      if (this.isShared && !this.#isTermStored) this.#storeTerm(term).catch(() => {})
      if (!this.isShared && !this.#isUseStored) this.#storeUse().catch(() => {})
      return
    }
    if (relation === 'unrelated') throw notOwned('belongs to an unrelated cluster')
    if (relation === 'none' && !this.isShared) {
      // A restored cluster or a new machine starts without a marker, and perhaps without the files.
      // The first upload must not fail because the set with this record is down.
      const wasUsed = await this.#wasUsed().catch(ignoring('SET_UNAVAILABLE', 'TIMEOUT'))
      if (wasUsed) await this.#mustHaveFiles()
      return await this.#writeMarker(0)
    }
    const ownTerm = await this.#ownTerm()
    if (relation === 'related') {
      if (term > (ownTerm ?? 0)) this.#options.onTakenOver(table.epoch)
      throw notOwned('belongs to another copy of this cluster')
    }
    if (ownTerm === undefined) {
      await this.#mustHaveFiles()
      return await this.#claim(0)
    }
    // Check again, because another node may have just claimed the store.
    if ((await this.ownership()).relation === 'own') return
    throw notOwned(`is missing ${markerName}: it is not mounted, or was emptied`)
  }

  async ownership(): Promise<Ownership> {
    const table = this.#table()
    const text = await this.raw.readMarker()
    const none = { relation: 'none', owner: '', term: 0 } as const
    if (text === undefined) return none
    const { family, term } = parseMarker(text)
    const owner = family.at(-1)!
    if (owner === table.clusterId) return { relation: 'own', owner, term }
    if (familyOf(table).some(id => family.includes(id))) return { relation: 'related', owner, term }
    // An unshared store counts as unowned, because its data directory may have served another
    // cluster before.
    return this.isShared ? { relation: 'unrelated', owner, term } : none
  }

  /**
   * Makes the cluster the owner. Throws FILE_STORE_NOT_OWNED if an unrelated cluster owns the
   * store.
   */
  async take(): Promise<void> {
    const { relation, term } = await this.ownership()
    if (relation === 'unrelated') throw notOwned('belongs to an unrelated cluster')
    await this.#claim(Math.max(term, (await this.#ownTerm()) ?? 0) + 1)
  }

  /**
   * If the cluster already has files, a store without an owner must contain them; otherwise it
   * could be an empty mount point.
   */
  async #mustHaveFiles(): Promise<void> {
    const { someFiles = async () => [] } = this.#options
    const ids = await someFiles()
    const sizes = await Promise.all(ids.map(id => this.raw.sizeOf(id)))
    if (ids.length > 0 && sizes.every(size => size === undefined)) {
      throw notOwned("is missing this cluster's files: it is not mounted, or they were not copied")
    }
  }

  /** Whether this cluster has used the default folder on this machine before. */
  async #wasUsed(): Promise<boolean> {
    const key = this.#useKey()
    return key !== undefined && (await this.#terms.get(termsOwner, key)) !== undefined
  }

  async #storeUse(): Promise<void> {
    const key = this.#useKey()
    if (key !== undefined && !(await this.#wasUsed())) await this.#terms.put(termsOwner, key, 0)
    this.#isUseStored = true
  }

  /** Unlike the key of the term, it does not apply to a restored copy or to another machine. */
  #useKey(): string | undefined {
    const { entryHost } = this.#options
    if (entryHost === undefined) return undefined
    const place = `${this.#table().clusterId} ${entryHost} ${this.raw.location}`
    return createHash('sha256').update(place).digest('hex')
  }

  async #claim(term: number): Promise<void> {
    await this.#writeMarker(term)
    await this.#storeTerm(term)
  }

  #writeMarker(term: number): Promise<void> {
    return this.raw.writeMarker(`${JSON.stringify({ family: familyOf(this.#table()), term })}\n`)
  }

  async #ownTerm(): Promise<number | undefined> {
    return (await this.#terms.get(termsOwner, this.#key))?.value
  }

  async #storeTerm(term: number): Promise<void> {
    await this.#terms.update(termsOwner, this.#key, (known = 0) => Math.max(known, term))
    this.#isTermStored = true
  }

  #table(): RoutingTable {
    const table = this.#options.table()
    if (table === undefined) throw new RingsetError('NO_TABLE')
    return table
  }
}

function parseMarker(text: string): z.infer<typeof markerSchema> {
  const { data } = markerSchema.safeParse(parseJson(text))
  if (data === undefined) throw notOwned(`has a damaged ${markerName}`)
  return data
}

const notOwned = (what: string): RingsetError =>
  new RingsetError('FILE_STORE_NOT_OWNED', `the file store ${what}`)
