import type { ByteReader } from '../../../../base/bytes.ts'
import { bool, oneOf, struct, uint } from '../../../../base/fields.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import {
  type UserChange,
  userChanges,
  type Visibility,
  visibility
} from '../../../../protocol/packets/layouts.ts'
import type { Rows } from '../../../../raft/replica/state-machine.ts'
import { type CommandError, commandError, layouts } from '../commands.ts'
import type { MachineListener } from '../machine-listener.ts'
import type { RouterMachine } from '../router-machine.ts'
import { type Row, type RowReader, RowTable } from '../rows/row-table.ts'

type Answer = PayloadOf<'USER_CHANGE_OK'>

interface AccessRow extends Row {
  /** 0 = not blocked. */
  sinceMs: number
  /** Number of changes so far: a request names the number that it is based on. */
  changes: number
  /** The latest change, and its answer, for repeated requests. */
  change: UserChange
  answer: Answer
  /** Set by the user. */
  visibility: Visibility
}

const answer = struct({ changed: bool(), connections: uint() })
const stored = struct({ sinceMs: uint(), changes: uint(), change: oneOf(userChanges), answer })

const initialVisibility: Visibility = { visible: true, changes: 0 }

/**
 * Which users may not connect, and which are not shown as online. One row per user for whom this
 * was ever changed. It is in the user's slot, so that it moves with the slot.
 */
export class Access extends RowTable<AccessRow> {
  readonly #machine: Pick<RouterMachine, 'ownership' | 'presence'>
  readonly #listener: MachineListener

  constructor(
    machine: Pick<RouterMachine, 'ownership' | 'presence'>,
    listener: MachineListener,
    capacity: number
  ) {
    super({
      name: 'access',
      capacity,
      blank: key => ({
        key,
        dirty: false,
        sinceMs: 0,
        changes: 0,
        change: 'unblock',
        answer: { changed: false, connections: 0 },
        visibility: initialVisibility
      }),
      read: (row, reader) => {
        Object.assign(row, stored.read(reader))
        if (reader.remaining > 0) row.visibility = visibility.read(reader)
      },
      write: (row, writer) => {
        stored.write(writer, row)
        visibility.write(writer, row.visibility)
      }
    })
    this.#machine = machine
    this.#listener = listener
  }

  /** Time at which the leader accepted the block; 0 for a user who may connect. */
  blockedSinceMs(rows: RowReader, slot: number, uid: string): number {
    return this.ofSlot(rows, slot, uid).sinceMs
  }

  /** Number of changes so far. */
  changes(rows: RowReader, slot: number, uid: string): number {
    return this.ofSlot(rows, slot, uid).changes
  }

  /** Whether contacts of the user see when the user is online. */
  visibility(rows: RowReader, slot: number, uid: string): Visibility {
    return this.ofSlot(rows, slot, uid).visibility
  }

  /** Executes VISIBILITY. A late copy has no effect, because it names an earlier number. */
  setVisibility(reader: ByteReader, rows: Rows): Visibility | CommandError {
    const { slot, slotEpoch, uid, visible, changes } = layouts.visibility.read(reader)
    const refusal = this.#machine.ownership.refusal(rows, slot, slotEpoch)
    if (refusal !== undefined) return commandError(refusal)
    const row = this.ofSlot(rows, slot, uid)
    if (changes === row.visibility.changes && visible !== row.visibility.visible) {
      row.visibility = { visible, changes: changes + 1 }
      this.touch(row)
    }
    return row.visibility
  }

  /** Executes a command: ends all connections of a user, forbids new ones, or allows them again. */
  change(reader: ByteReader, rows: Rows, wallMs: number): Answer | CommandError {
    const { slot, slotEpoch, uid, change, after } = layouts.userChange.read(reader)
    const refusal = this.#machine.ownership.refusal(rows, slot, slotEpoch)
    if (refusal !== undefined) return commandError(refusal)
    const row = this.ofSlot(rows, slot, uid)
    if (row.changes !== after) {
      // A repeated request must not undo a later change.
      const repeated = row.changes === after + 1 && row.change === change
      return repeated ? row.answer : commandError('USER_CHANGED')
    }
    row.answer = this.#execute(rows, slot, uid, change, row, wallMs)
    row.changes++
    row.change = change
    this.touch(row)
    return row.answer
  }

  #execute(
    rows: Rows,
    slot: number,
    uid: string,
    change: UserChange,
    row: AccessRow,
    wallMs: number
  ): Answer {
    const blocked = row.sinceMs > 0
    if (change === 'unblock') row.sinceMs = 0
    else if (change === 'block' && !blocked) row.sinceMs = wallMs
    if (change === 'unblock') return { changed: blocked, connections: 0 }
    const ended = this.#machine.presence.clear(rows, slot, uid)
    this.#listener.ended(ended, change === 'block' ? 'blocked' : 'kicked')
    const changed = change === 'block' ? !blocked : ended.length > 0
    return { changed, connections: ended.length }
  }
}
