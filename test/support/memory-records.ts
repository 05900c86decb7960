import { RingsetError } from '@ringset/base'
import {
  erasureTask,
  type PayloadOf,
  recordKey,
  type StoredRecord
} from '@ringset/protocol/packets'
import { Records, type Sets } from '@ringset/services/records'
import type { RecordPort } from '../../src/services/foundation/records/collection.ts'

/**
 * Records without a cluster, for the tests of services. `records.test.ts` compares it with a real
 * cluster.
 */
export class MemoryRecords implements RecordPort {
  readonly stored = new Map<string, StoredRecord>()
  readonly records = new Records(this)
  readonly wallMs: () => number
  /** May throw, to fail a request before it has an effect. */
  onCall = (_kind: string, _owner: string): void => {}
  /** Selects the owners in the second set. If defined, that set is down. */
  isDown: ((owner: string) => boolean) | undefined

  constructor(wallMs: () => number = Date.now) {
    this.wallMs = wallMs
  }

  readonly call = (async (owner: string, kind: string, payload: never) => {
    this.onCall(kind, owner)
    if (this.isDown?.(owner)) throw new RingsetError('SET_UNAVAILABLE')
    return kind === 'RECORDS_READ' ? this.#read(payload) : this.#write(payload)
  }) as RecordPort['call']

  sets(): Sets {
    const call = async (setId: string, _: string, { key, after }: PayloadOf<'RECORDS_FIND'>) => {
      if (setId === 'down') throw new RingsetError('SET_UNAVAILABLE')
      const here = [...this.stored.values()].filter(({ owner }) => !this.isDown?.(owner))
      return { records: here.filter(one => one.key.startsWith(key) && one.key > after), next: '' }
    }
    const ids = () => (this.isDown ? ['down', 'up'] : ['up'])
    return { layout: 1, ids, ownerIn: String, call: call as Sets['call'] }
  }

  /** Runs the due tasks and deletes expired records. Rejects with the error of a task. */
  async runDue(): Promise<void> {
    const isDue = ({ dueAtMs }: StoredRecord) => dueAtMs > 0 && dueAtMs <= this.wallMs()
    const find = async () => ({ records: [...this.stored.values()].filter(isDue), next: '' })
    await this.records.runDue(find, (_, error) => {
      throw error
    })
  }

  /** Runs the cleanup that follows a user's erasure. */
  erase(uid: string): Promise<void> {
    const content = { value: Buffer.from('{}'), dueAtMs: 1, isTask: true }
    const key = recordKey('shared', erasureTask, '')
    this.#write({ owner: uid, id: 1, changes: [{ key, version: undefined, content }] })
    return this.runDue()
  }

  #read({ owner, key, after, limit }: PayloadOf<'RECORDS_READ'>): PayloadOf<'RECORDS_READ_OK'> {
    const matches = (one: string) =>
      limit === 0 ? one === key : one.startsWith(key) && one > after
    const found = [...this.stored.values()]
      .filter(one => one.owner === owner && matches(one.key))
      .sort((a, b) => (a.key < b.key ? -1 : 1))
    return { records: found.slice(0, limit || 1), more: found.length > (limit || 1) }
  }

  #write({ owner, id, changes }: PayloadOf<'RECORDS_WRITE'>): PayloadOf<'RECORDS_WRITE_OK'> {
    const isApplied = changes.every(
      ({ key, version }) =>
        version === undefined || version === (this.stored.get(`${owner}\n${key}`)?.version ?? 0)
    )
    for (const { key, content } of isApplied ? changes : []) {
      if (content === undefined) this.stored.delete(`${owner}\n${key}`)
      else this.stored.set(`${owner}\n${key}`, { owner, key, version: id, ...content })
    }
    return { isApplied }
  }
}
