import {
  ByteReader,
  ByteWriter,
  blob,
  bool,
  list,
  optional,
  struct,
  text,
  uint
} from '@ringset/base/encoding'
import { replicaId } from '../membership-codec.ts'

const unlimited = Number.MAX_SAFE_INTEGER
const replicaIds = list(replicaId, 255)

export const rowKeyField = text(unlimited)

const pass = optional(
  struct({
    number: uint(),
    startedMs: uint(),
    endedMs: uint(),
    after: rowKeyField,
    rows: uint(),
    missed: replicaIds,
    differingRows: uint(),
    undecidedRows: uint(),
    outvoted: list(struct({ id: replicaId, incarnation: uint() }), 255),
    keptBy: replicaIds
  })
)
const passes = struct({ running: pass, last: pass, lastDiffering: pass })

/** The passes are a row beside those of the state machine, so that snapshots carry them. */
export const passesKey = 'group/comparison'
export const passesFormat = { name: 'comparison', version: 1, codec: passes } as const

/** The rows with `after` < key ≤ `through`. Without `through`, all rows after `after`. */
export interface Question {
  readonly after: string
  readonly through?: string | undefined
  /** Whether the replicas answer with the rows themselves, instead of their hash. */
  readonly wantsRows: boolean
}

/** The data of a `compare` entry: the new passes, and the next range, unless a pass has ended. */
export const entryFormat = {
  name: 'compare',
  version: 1,
  codec: struct({
    passes,
    question: optional(
      struct({ after: rowKeyField, through: optional(rowKeyField), wantsRows: bool() })
    )
  })
} as const

export interface Row {
  readonly key: string
  readonly value: Buffer
}

const rowList = list(struct({ key: rowKeyField, value: blob(unlimited) }))

/** Equal rows in the same order give equal bytes, and other rows give other bytes. */
export function encodeRows(rows: Row[]): Buffer {
  const writer = new ByteWriter(rows.reduce((sum, row) => sum + sizeOf(row) + 8, 8))
  rowList.write(writer, rows)
  return writer.finish()
}

export function decodeRows(data: Buffer): Row[] {
  return rowList.read(new ByteReader(data))
}

export const sizeOf = ({ key, value }: Row): number => key.length + value.length
