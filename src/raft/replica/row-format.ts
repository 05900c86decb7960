import { RingsetError } from '@ringset/base'
import { ByteReader, ByteWriter, type Codec } from '@ringset/base/encoding'

/**
 * The format of one kind of row. The first byte of a stored row is its version, and the content
 * follows. A format with a version above 1 must say how to upgrade older rows.
 */
export type RowFormat = { readonly name: string } & (
  | { readonly version: 1 }
  | {
      /** The current version of the format, from 2 to 255. */
      readonly version: number
      /**
       * Converts the content of a row to the next version. It runs whenever an older row is read,
       * and must be deterministic. The stored row changes when it is written again.
       */
      upgrade(content: Buffer, fromVersion: number): Buffer
    }
)

/**
 * Returns a stored row's content, upgraded to the current format version.
 * @throws ROW_VERSION_UNKNOWN if a newer release wrote the row.
 */
export function rowContent(format: RowFormat, row: Buffer): Buffer {
  const stored = row[0] ?? 0
  let content = row.subarray(1)
  if (stored === format.version) return content
  if (stored === 0 || stored > format.version || !('upgrade' in format)) {
    const facts = { kind: format.name, version: stored, known: format.version }
    throw new RingsetError('ROW_VERSION_UNKNOWN', undefined, facts)
  }
  for (let from = stored; from < format.version; from++) content = format.upgrade(content, from)
  return content
}

/** The stored form of a row with this content, in a new buffer. */
export function storedRow(format: RowFormat, content: Uint8Array): Buffer {
  const row = Buffer.allocUnsafe(1 + content.length)
  row[0] = format.version
  row.set(content, 1)
  return row
}

/** A format whose content is one value. */
export type ValueFormat<T> = RowFormat & { readonly codec: Codec<T> }

export function encodeRow<T>(format: ValueFormat<T>, value: T): Buffer {
  const writer = new ByteWriter()
  writer.u8(format.version)
  format.codec.write(writer, value)
  return writer.copy()
}

/** Decodes a stored row. @throws ROW_VERSION_UNKNOWN if a newer release wrote the row. */
export function decodeRow<T>(format: ValueFormat<T>, row: Buffer): T {
  return format.codec.read(new ByteReader(rowContent(format, row)))
}
