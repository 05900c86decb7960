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

/** The error for a stored row that cannot be decoded, is missing, or contradicts other rows. */
export function rowDamage(key: string, text: string, cause?: unknown): RingsetError {
  return new RingsetError('DATA_DAMAGED', text, { key }, cause)
}

/** The key that an error of `rowDamage` names; undefined for any other error. */
export function damagedKey(error: unknown): string | undefined {
  const isDamage = error instanceof RingsetError && error.code === 'DATA_DAMAGED'
  return isDamage && typeof error.facts.key === 'string' ? error.facts.key : undefined
}

/**
 * Decodes a row of this replica's own store. No newer release can have written it, so an unknown
 * version is damage too.
 * @param read decodes the content. It must not read other rows.
 * @throws DATA_DAMAGED with the key.
 */
export function readStored<T>(
  format: RowFormat,
  key: string,
  row: Buffer,
  read: (reader: ByteReader) => T
): T {
  try {
    return read(new ByteReader(rowContent(format, row)))
  } catch (cause) {
    throw rowDamage(key, `a row of the kind ${format.name} cannot be decoded`, cause)
  }
}

/** Like `readStored`, for a format whose content is one value. */
export function decodeStored<T>(format: ValueFormat<T>, key: string, row: Buffer): T {
  return readStored(format, key, row, reader => format.codec.read(reader))
}

/** Like `decodeStored`, but reads the row too, and returns the damage instead of throwing it. */
export function tryStored<T>(
  format: ValueFormat<T>,
  key: string,
  store: { getState(key: string): Buffer | undefined }
): { readonly value?: T | undefined; readonly damage?: RingsetError } {
  try {
    const row = store.getState(key)
    return { value: row && decodeStored(format, key, row) }
  } catch (error) {
    if (damagedKey(error) === undefined) throw error
    return { damage: error as RingsetError }
  }
}
