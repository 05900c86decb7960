/*
 * Copies only the parts of a picture that a decoder needs. Location data can be in Exif, XMP, IPTC,
 * comments, maker notes, or images and video appended to the file.
 */

type Bytes = Uint8Array<ArrayBuffer>

/** The maximum number of parts per file, which bounds the parsing work. */
const partsMax = 50_000
const pngChunks = /IHDR|PLTE|IDAT|IEND|tRNS|gAMA|cHRM|sRGB|iCCP|cICP|sBIT|pHYs|acTL|fcTL|fdAT/
const webpChunks = /VP8[ LX]|ALPH|ANIM|ANMF|ICCP/
/** The Exif and XMP flags of the VP8X chunk. */
const webpMetadataFlags = 0x0c
const jpeg = { end: 0xd9, scan: 0xda, firstApplication: 0xe0, exif: 0xe1 } as const
const gif = { extension: 0x21, image: 0x2c, end: 0x3b, control: 0xf9 } as const
const orientationTag = 0x0112

const viewOf = (bytes: Bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
const textAt = (bytes: Bytes, at: number, length: number): string =>
  String.fromCharCode(...bytes.subarray(at, at + length))

/**
 * Strips a file's metadata without changing its pixels. Returns undefined if the image must be
 * re-encoded.
 */
export function withoutMetadata(bytes: Bytes): Bytes[] | undefined {
  const head = textAt(bytes, 0, 12)
  try {
    if (head.startsWith('\xff\xd8')) return jpegParts(bytes)
    if (head.startsWith('\x89PNG')) return pngParts(bytes)
    if (head.startsWith('GIF8')) return gifParts(bytes)
    return head.endsWith('WEBP') ? webpParts(bytes) : undefined
  } catch (error) {
    // A RangeError means that a length field points past the end of the file.
    if (error instanceof RangeError) return undefined
    throw error
  }
}

/** Returns the JPEG segments to keep. See ITU-T T.81, annex B. */
function jpegParts(bytes: Bytes): Bytes[] | undefined {
  const parts = [bytes.subarray(0, 2)]
  for (let at = 2, i = 0; bytes[at] === 0xff && i < partsMax; i++) {
    while (bytes[at + 1] === 0xff) at++
    const marker = bytes[at + 1]!
    if (marker === jpeg.end) return [...parts, bytes.subarray(at, at + 2)]
    const segmentEnd = at + 2 + viewOf(bytes).getUint16(at + 2)
    const end = marker === jpeg.scan ? endOfScan(bytes, segmentEnd) : segmentEnd
    const name = textAt(bytes, at + 4, 12)
    if (marker < jpeg.firstApplication || /^(JFIF\0|ICC_PROFILE\0|Adobe\0)/.test(name)) {
      parts.push(bytes.subarray(at, end))
    } else if (marker === jpeg.exif && name.startsWith('Exif')) {
      parts.push(orientationSegment(orientationIn(bytes.subarray(at + 4, end))))
    }
    at = end
  }
  return undefined
}

/** Finds the end of a scan. Within a scan, 0xff is followed by zero or by a restart marker. */
function endOfScan(bytes: Bytes, start: number): number {
  for (let at = bytes.indexOf(0xff, start); at >= 0; at = bytes.indexOf(0xff, at + 1)) {
    if (bytes[at + 1] !== 0 && (bytes[at + 1]! & 0xf8) !== 0xd0) return at
  }
  return bytes.length
}

/** Reads the orientation from the first Exif directory. 1 is upright. */
function orientationIn(exif: Bytes): number {
  const view = viewOf(exif.subarray(textAt(exif, 0, 4) === 'Exif' ? 6 : 0))
  const isLittle = view.getUint8(0) === 0x49
  const start = view.getUint32(4, isLittle)
  for (let i = 0; i < view.getUint16(start, isLittle); i++) {
    const at = start + 2 + 12 * i
    if (view.getUint16(at, isLittle) === orientationTag) return view.getUint16(at + 8, isLittle)
  }
  return 1
}

function orientationSegment(orientation: number): Bytes {
  const entry = `\x01\x12\0\x03\0\0\0\x01\0${String.fromCharCode(orientation)}\0\0`
  const segment = `\xff\xe1\0\x22Exif\0\0MM\0*\0\0\0\x08\0\x01${entry}\0\0\0\0`
  return Uint8Array.from(segment, character => character.charCodeAt(0))
}

function pngParts(bytes: Bytes): Bytes[] | undefined {
  const parts = [bytes.subarray(0, 8)]
  for (let at = 8, i = 0; i < partsMax; i++) {
    const chunk = bytes.subarray(at, at + 12 + viewOf(bytes).getUint32(at))
    const name = textAt(chunk, 4, 4)
    if (name === 'eXIf' && orientationIn(chunk.subarray(8)) > 1) break
    if (pngChunks.test(name)) parts.push(chunk)
    if (name === 'IEND') return parts
    at += chunk.length
  }
  return undefined
}

/** Returns the WebP chunks to keep. See RFC 9649, section 2. */
function webpParts(bytes: Bytes): Bytes[] | undefined {
  const view = viewOf(bytes)
  const parts = [bytes.slice(0, 12)]
  for (let at = 12, i = 0; at < 8 + view.getUint32(4, true); i++) {
    const sizeBytes = view.getUint32(at + 4, true)
    const chunk = bytes.slice(at, at + 8 + sizeBytes + (sizeBytes % 2))
    const name = textAt(chunk, 0, 4)
    if (i > partsMax || (name === 'EXIF' && orientationIn(chunk.subarray(8)) > 1)) return undefined
    if (name === 'VP8X') chunk[8]! &= ~webpMetadataFlags
    if (webpChunks.test(name)) parts.push(chunk)
    at += chunk.length
  }
  const totalBytes = parts.reduce((sum, { length }) => sum + length, 0)
  viewOf(parts[0]!).setUint32(4, totalBytes - 8, true)
  return parts
}

function gifParts(bytes: Bytes): Bytes[] | undefined {
  const view = viewOf(bytes)
  const paletteBytes = (flags: number): number => (flags & 0x80 ? 6 << (flags & 7) : 0)
  let at = 13 + paletteBytes(view.getUint8(10))
  const parts = [bytes.subarray(0, at)]
  for (let i = 0; i < partsMax && (bytes[at] === gif.image || bytes[at] === gif.extension); i++) {
    const isImage = bytes[at] === gif.image
    let end = at + (isImage ? 11 + paletteBytes(view.getUint8(at + 9)) : 2)
    while (view.getUint8(end) > 0) end += 1 + bytes[end]!
    const isAnimation = bytes[at + 1] === gif.control || textAt(bytes, at + 3, 8) === 'NETSCAPE'
    if (isImage || isAnimation) parts.push(bytes.subarray(at, end + 1))
    at = end + 1
  }
  return bytes[at] === gif.end ? [...parts, Uint8Array.of(gif.end)] : undefined
}
