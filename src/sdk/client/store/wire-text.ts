import { ByteReader, ByteWriter, type Codec, platformBytes } from '@ringset/base/encoding'

/** Encodes each byte as one character, because a store holds only strings. */
export function binaryText(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += String.fromCharCode(byte)
  return text
}

/** The inverse of `binaryText`. */
export function bytesOf(text: string): Buffer {
  const bytes = platformBytes.allocate(text.length)
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
  return bytes
}

/** Serializes a value in the protocol's wire encoding, which later releases can also read. */
export function wireText<T>(codec: Codec<T>, value: T): string {
  const writer = new ByteWriter(256)
  codec.write(writer, value)
  return binaryText(writer.finish())
}

/** The inverse of `wireText`. Throws BAD_PACKET for a damaged text. */
export function fromWireText<T>(codec: Codec<T>, text: string): T {
  return codec.read(new ByteReader(bytesOf(text)))
}
