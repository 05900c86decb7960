import {
  ByteReader,
  ByteWriter,
  blob,
  bool,
  type Codec,
  list,
  optional,
  struct,
  text,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { replicaId } from '../membership-codec.ts'
import type { KeyRange, Pass, Passes } from './comparison-api.ts'

const unlimited = Number.MAX_SAFE_INTEGER
const replicaIds = list(replicaId, 255)
const copies = list(struct({ id: replicaId, incarnation: uint() }), 255)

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
    outvoted: copies,
    keptBy: replicaIds
  })
)
const passes = struct({ running: pass, last: pass, lastDiffering: pass })
const passNames = ['running', 'last', 'lastDiffering'] as const

/**
 * The remaining fields of each pass, at the end of an entry or a row. They are omitted while all of
 * them are empty, so that the bytes equal those of a program that does not know them.
 */
const extension = struct({ covered: replicaIds, disputed: copies, chosen: uint() })

function writeExtensions(writer: ByteWriter, all: Passes): void {
  const present = passNames.flatMap(name => all[name] ?? [])
  const isUsed = ({ covered, disputed, chosen }: Pass): boolean =>
    covered.length + disputed.length + chosen > 0
  if (present.some(isUsed)) for (const one of present) extension.write(writer, one)
}

function readExtensions(reader: ByteReader, all: ValueOf<typeof passes>): Passes {
  const [running, last, lastDiffering] = passNames.map(name => {
    const one = all[name]
    if (one === undefined) return undefined
    if (reader.remaining > 0) return { ...one, ...extension.read(reader) }
    return { ...one, covered: [], disputed: [], chosen: 0 }
  })
  return { running, last, lastDiffering }
}

const passesCodec: Codec<Passes> = {
  write(writer, all) {
    passes.write(writer, all)
    writeExtensions(writer, all)
  },
  read: reader => readExtensions(reader, passes.read(reader))
}

/** The passes are a row beside those of the state machine, so that snapshots carry them. */
export const passesKey = 'group/comparison'
export const passesFormat = { name: 'comparison', version: 1, codec: passesCodec } as const

/** The rows with `after` < key ≤ `through`. Without `through`, all rows after `after`. */
export interface Question {
  readonly after: string
  readonly through?: string | undefined
  /** Whether the replicas answer with the rows themselves, instead of their hash. */
  readonly wantsRows: boolean
}

const question = optional(
  struct({ after: rowKeyField, through: optional(rowKeyField), wantsRows: bool() })
)

const entryCodec: Codec<{ passes: Passes; question: Question | undefined }> = {
  write(writer, entry) {
    passes.write(writer, entry.passes)
    question.write(writer, entry.question)
    writeExtensions(writer, entry.passes)
  },
  read(reader) {
    const [all, asked] = [passes.read(reader), question.read(reader)]
    return { passes: readExtensions(reader, all), question: asked }
  }
}

/** The data of a `compare` entry: the new passes, and the next range, unless a pass has ended. */
export const entryFormat = { name: 'compare', version: 1, codec: entryCodec } as const

/** The first byte of a `compare` entry that belongs to a range check. It changes no row. */
const checkTag = 0x80
const keyRanges = list(struct({ after: rowKeyField, through: rowKeyField }))

export function encodeCheck(ranges: readonly KeyRange[]): Buffer {
  const writer = new ByteWriter()
  writer.u8(checkTag)
  keyRanges.write(writer, [...ranges])
  return writer.copy()
}

/** The ranges of a `compare` entry, or undefined if it belongs to a pass. */
export function decodeCheck(data: Buffer): KeyRange[] | undefined {
  return data[0] === checkTag ? keyRanges.read(new ByteReader(data.subarray(1))) : undefined
}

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
