import { crc32 } from 'node:zlib'
import { putU32, putU48 } from '@ringset/base/encoding'
import type { HardState } from '../types.ts'
import type { RaftGroupLog } from './log/raft-group-log.ts'

interface CheckedState {
  readonly applied: number
  readonly generation: number
  readonly log: RaftGroupLog
}

const fieldsBytes = 39

/** CRC-32 of a group's state without the rows. */
export class RaftGroupChecksum {
  readonly #input: Buffer
  readonly #fieldsAt: number

  constructor(name: string) {
    this.#input = Buffer.concat([Buffer.from(name, 'utf8'), Buffer.alloc(fieldsBytes)])
    this.#fieldsAt = this.#input.length - fieldsBytes
  }

  of(hardState: HardState, state: CheckedState): number {
    const { log } = state
    const input = this.#input
    const at = this.#fieldsAt
    putU48(input, at, hardState.term)
    input[at + 6] = hardState.vote
    putU48(input, at + 7, hardState.commit)
    putU48(input, at + 13, state.applied)
    putU32(input, at + 19, state.generation)
    putU48(input, at + 23, log.start.index)
    putU48(input, at + 29, log.lastIndex())
    putU32(input, at + 35, log.chain)
    return crc32(input)
  }
}
