import { RingsetError } from '../../../base/errors.ts'
import { callLimits } from '../../../protocol/calls/call-types.ts'
import { callRecords } from '../../../protocol/records/call-records.ts'
import type { ValueOfCollection } from '../../../protocol/records/declaration.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'
import type { Collection } from '../../foundation/records/collection.ts'
import { compareAndSet, conflict } from '../../foundation/records/compare-and-set.ts'
import { readAvailable } from '../../foundation/records/sets.ts'
import { type Place, placeOf } from './call-access.ts'
import { type Device, isBusyIn } from './call-rules.ts'
import type { CallStore } from './call-store.ts'

type Line = ValueOfCollection<typeof callRecords.line>[number]

/** A line counts for this time although its call does not have the device yet. */
const joiningMs = 10_000
const keptMs = 86_400_000

/** The calls in which each user takes part. Those whose home is down do not count. */
export class Lines {
  readonly #lines: Collection<Line[]>
  readonly #store: CallStore

  constructor(records: ServiceContext['records'], store: CallStore) {
    this.#lines = records.collection(callRecords.line)
    this.#store = store
  }

  /** Call it before the device joins. Rejects with CALL_NOT_ALLOWED if all lines are in use. */
  take({ uid, leg }: Device, { id }: Place): Promise<void> {
    return compareAndSet<void>(async () => {
      const { value = [], version = 0 } = (await this.#lines.get(uid)) ?? {}
      const atMs = this.#store.nowMs()
      const used = (await this.#withCalls(value, id)).filter(
        ({ line, call }) =>
          call?.members.some(one => one.uid === uid) ||
          (atMs - line.atMs < joiningMs && !call?.formerLegs.includes(line.leg))
      )
      if (used.length >= callLimits.perUser)
        throw new RingsetError(
          'CALL_NOT_ALLOWED',
          `a user can be in ${callLimits.perUser} calls at once`
        )
      const lines = [...used.map(({ line }) => line), { place: id, leg, atMs }]
      const isStored = await this.#lines.put(uid, '', lines, { version, dueAtMs: atMs + keptMs })
      return isStored ? undefined : conflict
    })
  }

  async isBusy(uid: string, except: Place): Promise<boolean> {
    const lines = await this.#withCalls((await this.#lines.get(uid))?.value ?? [], except.id)
    return lines.some(
      ({ call }) => call && !call.hasEncoder && isBusyIn(call, uid, this.#store.nowMs())
    )
  }

  async #withCalls(lines: readonly Line[], exceptPlace: string) {
    const others = lines.filter(({ place }) => place !== exceptPlace)
    const read = async (line: Line) => ({ line, call: await this.#store.get(placeOf(line.place)) })
    return (await readAvailable(others, read)).found
  }
}
