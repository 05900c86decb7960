import { RingsetError } from '@ringset/base'
import { callLimits } from '@ringset/protocol/features'
import type { ValueOfCollection } from '@ringset/protocol/records'
import type { ServiceContext } from '@ringset/services/foundation'
import { type Collection, compareAndSet, conflict, readAvailable } from '@ringset/services/records'
import { type CallTarget, callTargetOf } from './call-access.ts'
import { type Device, isBusyIn } from './call-rules.ts'
import type { CallStore } from './call-store.ts'
import { callRecords } from './records.ts'

type ActiveCall = ValueOfCollection<typeof callRecords.active>[number]

/** How long an entry stays valid before the device appears in its call. */
const joiningMs = 10_000
const keptMs = 86_400_000

/** The calls in which each user takes part. Calls whose home set is down are ignored. */
export class ActiveCalls {
  readonly #calls: Collection<ActiveCall[]>
  readonly #store: CallStore

  constructor(records: ServiceContext['records'], store: CallStore) {
    this.#calls = records.collection(callRecords.active)
    this.#store = store
  }

  /**
   * Records the call for the user, and must be called before the device joins. Rejects with
   * CALL_NOT_ALLOWED if the call limit is reached.
   */
  take({ uid, leg }: Device, { id }: CallTarget): Promise<void> {
    return compareAndSet<void>(async () => {
      const { value = [], version = 0 } = (await this.#calls.get(uid)) ?? {}
      const atMs = this.#store.nowMs()
      const used = (await this.#withCalls(value, id)).filter(
        ({ entry, call }) =>
          call?.members.some(member => member.uid === uid) ||
          (atMs - entry.atMs < joiningMs && !call?.formerLegs.includes(entry.leg))
      )
      if (used.length >= callLimits.perUser)
        throw new RingsetError(
          'CALL_NOT_ALLOWED',
          `a user can be in at most ${callLimits.perUser} calls at once`
        )
      const entries = [...used.map(({ entry }) => entry), { place: id, leg, atMs }]
      const isStored = await this.#calls.put(uid, '', entries, { version, dueAtMs: atMs + keptMs })
      return isStored ? undefined : conflict
    })
  }

  async isBusy(uid: string, except: CallTarget): Promise<boolean> {
    const entries = await this.#withCalls((await this.#calls.get(uid))?.value ?? [], except.id)
    return entries.some(
      ({ call }) => call && !call.hasEncoder && isBusyIn(call, uid, this.#store.nowMs())
    )
  }

  async #withCalls(entries: readonly ActiveCall[], exceptPlace: string) {
    const others = entries.filter(({ place }) => place !== exceptPlace)
    const read = async (entry: ActiveCall) => ({
      entry,
      call: await this.#store.get(callTargetOf(entry.place))
    })
    return (await readAvailable(others, read)).found
  }
}
