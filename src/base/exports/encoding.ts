/** Byte encoding, field types and checksums. */

export { ByteReader, ByteWriter, getU16, getU32, getU48, putU16, putU32, putU48 } from '../bytes.ts'
export { crc32, crc32OfString } from '../crc32.ts'
export {
  added,
  blob,
  bool,
  type Codec,
  converted,
  type Field,
  hundredths,
  id48,
  list,
  oneOf,
  optional,
  type RecordField,
  record,
  struct,
  text,
  u8,
  u16,
  uint,
  uintTo,
  type ValueOf,
  variant
} from '../fields.ts'
export { loopedBytes, platformBytes } from '../platform-bytes.ts'
export { emptyHash, extendHash, hashValue } from '../text-hash.ts'
