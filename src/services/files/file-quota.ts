import { RingsetError } from '@ringset/base'
import { fileRecords, type ValueOfCollection } from '@ringset/protocol/records'
import type { Collection } from '../foundation/records/collection.ts'
import { compareAndSet, conflict } from '../foundation/records/compare-and-set.ts'
import type { Records } from '../foundation/records/records.ts'

/**
 * Each file is charged at least this size, so that the quota also limits the number of files.
 * @limit Files: minimum size charged per file (bytes) → `FILE_QUOTA_EXCEEDED`
 */
const chargedBytesMin = 16 * 1024

/** Tracks each user's files and their total size. Both are updated in a single write. */
export class FileQuota {
  readonly ownFiles: Collection<ValueOfCollection<typeof fileRecords.own>>
  readonly #records: Records
  readonly #usage: Collection<number>

  constructor(records: Records) {
    this.#records = records
    this.ownFiles = records.collection(fileRecords.own)
    this.#usage = records.collection(fileRecords.usage)
  }

  async usedBytes(uid: string): Promise<number> {
    return (await this.#usage.get(uid))?.value ?? 0
  }

  /** Throws FILE_QUOTA_EXCEEDED. @param quotaBytes the user's quota, or 0 for no limit. */
  async charge(
    id: string,
    { uid, session, sizeBytes }: { uid: string; session: string; sizeBytes: number },
    quotaBytes: number
  ): Promise<void> {
    const chargedBytes = Math.max(sizeBytes, chargedBytesMin)
    await compareAndSet(async () => {
      const [own, usage] = await Promise.all([this.ownFiles.get(uid, id), this.#usage.get(uid)])
      if (own !== undefined) return true
      const { value: usedBytes = 0, version = 0 } = usage ?? {}
      if (quotaBytes > 0 && usedBytes + chargedBytes > quotaBytes) {
        throw new RingsetError('FILE_QUOTA_EXCEEDED', undefined, { usedBytes, quotaBytes })
      }
      const isApplied = await this.#records.write(uid, [
        this.ownFiles.putting(id, { session, chargedBytes }, { version: 0 }),
        this.#usage.putting('', usedBytes + chargedBytes, { version })
      ])
      return isApplied || conflict
    })
  }

  /** Releases the quota that a file uses. A retry has no effect. */
  async release(uid: string, id: string): Promise<void> {
    await compareAndSet(async () => {
      const [own, usage] = await Promise.all([this.ownFiles.get(uid, id), this.#usage.get(uid)])
      if (own === undefined) return true
      const { value: usedBytes = 0, version = 0 } = usage ?? {}
      const leftBytes = usedBytes - own.value.chargedBytes
      const isApplied = await this.#records.write(uid, [
        this.ownFiles.deleting(id, own.version),
        leftBytes > 0
          ? this.#usage.putting('', leftBytes, { version })
          : this.#usage.deleting('', version)
      ])
      return isApplied || conflict
    })
  }
}
