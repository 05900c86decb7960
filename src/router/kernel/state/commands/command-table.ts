import { assert, RingsetError } from '@ringset/base'
import { ByteReader } from '@ringset/base/encoding'
import { readEntryHeader } from '../entries.ts'
import type { Handler } from './command.ts'
import { unfitNumber } from './command.ts'

/** Command numbers used only by versions before 1.1.0. */
const retiredNumbers = [2, 32, 36, 102]

/** All commands of a router's log, by number. */
export class CommandTable<State = never> {
  readonly #handlers: (Handler<State> | undefined)[] = []

  constructor(handlers: Iterable<Handler<State>>) {
    for (const handler of handlers) {
      const { number } = handler
      const isFree = this.#handlers[number] === undefined && !retiredNumbers.includes(number)
      assert(isFree && number !== unfitNumber, 'each command has its own number', { number })
      this.#handlers[number] = handler
    }
  }

  get(number: number): Handler<State> {
    const handler = this.#handlers[number]
    if (handler !== undefined) return handler
    if (retiredNumbers.includes(number)) {
      const text = 'the log contains a command from a version before 1.1.0'
      throw new RingsetError('FORMAT_TOO_OLD', text, { kind: number })
    }
    throw new RingsetError('INTERNAL', 'a log entry contains an unknown command', { kind: number })
  }

  /** Whether all commands of a log entry are housekeeping: see `Handler`. */
  isHousekeeping(data: Buffer): boolean {
    const reader = new ByteReader(data)
    for (let { count } = readEntryHeader(reader); count > 0; count--) {
      if (!this.#handlers[reader.u8()]?.skipHousekeeping(reader)) return false
    }
    return true
  }
}
