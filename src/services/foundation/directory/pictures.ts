import { createHash } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { imageSize } from 'image-size'

/** Dimensions are limited too, because a small file can take gigabytes to display in a browser. */
export const pictureLimits = {
  /** @limit Sign-in and profiles: size of a picture (bytes) → `BAD_PROFILE` */
  bytes: 32 * 1024,
  /** @limit Sign-in and profiles: picture width or height (pixels) → `BAD_PROFILE` */
  sidePixels: 1_024
} as const

/**
 * The signatures of the accepted formats, as Latin-1. These formats cannot contain scripts. With
 * shorter signatures, `imageSize` could try its parsers for other formats.
 */
const signatures = {
  'image/png': /^\x89PNG\r\n.{6}IHDR/s,
  'image/jpeg': /^\xff\xd8\xff/,
  'image/webp': /^RIFF.{4}WEBPVP8/s
}
/** The markers DHT, DQT and DRI. */
const jpegTables = [0xc4, 0xdb, 0xdd]

export interface Picture {
  readonly id: string
  readonly type: string
  readonly bytes: Buffer
}

/** Throws BAD_PROFILE. */
export function checkedPicture(given: Uint8Array): Picture {
  const bytes = Buffer.from(given)
  if (bytes.length > pictureLimits.bytes) throw refused('must be at most 32 KiB')
  const start = bytes.toString('latin1', 0, 16)
  const type = Object.entries(signatures).find(([, pattern]) => pattern.test(start))?.[0]
  const side = type && longestSide(bytes, type)
  if (!type || !side) throw refused('must be a PNG, JPEG or WebP file')
  if (side > pictureLimits.sidePixels) throw refused('must be at most 1,024 × 1,024 pixels')
  return { id: pictureIdOf(bytes), type, bytes }
}

export function pictureIdOf(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('base64url').slice(0, 16)
}

function longestSide(bytes: Buffer, type: string): number | undefined {
  try {
    const size = type === 'image/jpeg' ? jpegSize(bytes) : imageSize(bytes)
    return `image/${size?.type}` === type ? Math.max(size!.width, size!.height) : undefined
  } catch {
    return undefined
  }
}

/**
 * Reads the size from the first frame header. `imageSize` skips the first segment and damaged ones,
 * so it can be tricked into reading a different header than a browser would. Throws if the file
 * ends early.
 */
function jpegSize(bytes: Buffer) {
  for (let at = 2; bytes[at] === 0xff;) {
    const marker = bytes.readUInt8(at + 1)
    if (marker >= 0xc0 && marker <= 0xc2) {
      return { type: 'jpeg', height: bytes.readUInt16BE(at + 5), width: bytes.readUInt16BE(at + 7) }
    }
    // Only fill bytes, tables, comments and application data precede the frame.
    if (marker === 0xff) at++
    else if (marker >= 0xe0 || jpegTables.includes(marker)) at += 2 + bytes.readUInt16BE(at + 2)
    else break
  }
  return undefined
}

function refused(text: string): RingsetError {
  return new RingsetError('BAD_PROFILE', `a picture ${text}`)
}
