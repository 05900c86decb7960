/** Operations on bytes and UTF-8 that Node.js and browsers implement differently. */
export interface PlatformBytes {
  /** Allocates an uninitialized buffer. */
  allocate(size: number): Buffer
  copy(bytes: Uint8Array): Buffer
  /**
   * A copy in memory of its own, for bytes that are kept for long. Other small buffers share a
   * slab, and each of them keeps all of it alive.
   */
  own(bytes: Uint8Array): Buffer
  /** Copies a range. The offsets must be within `bytes`. */
  copyOf(bytes: Buffer, start: number, end: number): Buffer
  /** Like `subarray`, for offsets that are inside `bytes`. */
  slice(bytes: Buffer, start: number, end: number): Buffer
  /** Returns a view of the same memory. */
  view(bytes: Uint8Array): Buffer
  encode(text: string): Buffer
  /** Length of the encoded text in bytes. */
  encodedLength(text: string): number
  /** @param length the text's `encodedLength`. */
  write(target: Buffer, text: string, at: number, length: number): void
  /** Decodes UTF-8, replacing invalid bytes with U+FFFD. */
  decode(bytes: Buffer, start?: number, end?: number): string
  isUtf8(bytes: Uint8Array): boolean
}

/** The subset of Node's `buffer` module that we use. It is several times faster for short text. */
interface BufferModule {
  readonly Buffer: {
    readonly [Symbol.species]: new (memory: ArrayBufferLike, at: number, size: number) => Buffer
    allocUnsafe(size: number): Buffer
    allocUnsafeSlow(size: number): Buffer
    from(content: Uint8Array | string): Buffer
    from(memory: ArrayBufferLike, at: number, size: number): Buffer
    byteLength(text: string): number
    readonly prototype: {
      write(this: Buffer, text: string, at: number, length: number): number
      toString(this: Buffer, encoding: undefined, start?: number, end?: number): string
    }
  }
  isUtf8(bytes: Uint8Array): boolean
}

/** Buffers below this size share slabs of twice this size, as with `Buffer.allocUnsafe`. */
const sharedBelowBytes = 4_096
/** Up to this size, copying in a loop is faster than creating a view of the source. */
export const loopedBytes = 192

/** Creates buffers without argument validation, which costs more than creating a short buffer. */
function nodeBytes({ Buffer: native, isUtf8 }: BufferModule): PlatformBytes {
  const { write, toString: decode } = native.prototype
  const View = native[Symbol.species]
  let slab: ArrayBufferLike = new ArrayBuffer(0)
  let usedBytes = 0
  const allocate = (size: number): Buffer => {
    if (!(size < sharedBelowBytes)) return native.allocUnsafe(size)
    if (usedBytes + size > slab.byteLength) {
      slab = native.allocUnsafeSlow(2 * sharedBelowBytes).buffer
      usedBytes = 0
    }
    const bytes = new View(slab, usedBytes, size)
    usedBytes += (size + 7) & ~7
    return bytes
  }
  const slice = (bytes: Buffer, start: number, end: number): Buffer =>
    new View(bytes.buffer, bytes.byteOffset + start, end - start)
  return {
    allocate,
    slice,
    copy: bytes => native.from(bytes),
    own: bytes => {
      const copy = native.allocUnsafeSlow(bytes.length)
      copy.set(bytes)
      return copy
    },
    copyOf: (bytes, start, end) => {
      const copy = allocate(end - start)
      if (end - start > loopedBytes) copy.set(slice(bytes, start, end))
      else for (let i = start; i < end; i++) copy[i - start] = bytes[i]!
      return copy
    },
    view: bytes =>
      bytes instanceof View ? bytes : new View(bytes.buffer, bytes.byteOffset, bytes.byteLength),
    encode: text => native.from(text),
    encodedLength: text => native.byteLength(text),
    write: (target, text, at, length) => void write.call(target, text, at, length),
    decode: (bytes, start, end) => decode.call(bytes, undefined, start, end),
    isUtf8
  }
}

const encoder = new TextEncoder()
// Set `ignoreBOM`, because by default a decoder strips a leading byte order mark.
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const strictDecoder = new TextDecoder('utf-8', { fatal: true })

/** In browsers, `Buffer` is an alias of `Uint8Array`. */
export const webBytes: PlatformBytes = {
  allocate: size => new Uint8Array(size) as Buffer,
  copy: bytes => new Uint8Array(bytes) as Buffer,
  own: bytes => new Uint8Array(bytes) as Buffer,
  copyOf: (bytes, start, end) => new Uint8Array(bytes.subarray(start, end)) as Buffer,
  slice: (bytes, start, end) => bytes.subarray(start, end),
  view: bytes => bytes as Buffer,
  encode: text => encoder.encode(text) as Buffer,
  encodedLength: text => encoder.encode(text).length,
  write: (target, text, at, length) => {
    encoder.encodeInto(text, target.subarray(at, at + length))
  },
  decode: (bytes, start, end) => decoder.decode(bytes.subarray(start, end)),
  isUtf8: bytes => {
    try {
      strictDecoder.decode(bytes)
      return true
    } catch {
      return false
    }
  }
}

interface MaybeNode {
  readonly process?: { getBuiltinModule?(name: 'buffer'): BufferModule | undefined }
}

const bufferModule = (globalThis as unknown as MaybeNode).process?.getBuiltinModule?.('buffer')

/** Selected at run time, because importing a Node module would break browser bundles. */
export const platformBytes = bufferModule === undefined ? webBytes : nodeBytes(bufferModule)
