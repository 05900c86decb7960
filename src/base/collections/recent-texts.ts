import { platformBytes } from '../platform-bytes.ts'

/** The maximum length of a cached string. User, device, session and set ids are usually shorter. */
const textBytesMax = 48
const places = 8_192

/**
 * A direct-mapped cache of decoded ids. A process reads the same ids from several packets and log
 * entries. A cached string needs no allocation, and no rehashing for `Map` lookups. A collision
 * only means decoding again.
 */
const texts = new Array<string>(places).fill('')

/** Decodes `bytes[start, end)` if it is short and ASCII. Otherwise returns undefined. */
export function shortTextIn(bytes: Buffer, start: number, end: number): string | undefined {
  const length = end - start
  if (length > textBytesMax) return undefined
  let hash = length
  for (let at = start; at < end; at++) {
    const byte = bytes[at]!
    if (byte >= 0x80) return undefined
    hash = (hash * 37 + byte) & 0xff_ffff
  }
  const place = (hash ^ (hash >> 11)) & (places - 1)
  const cached = texts[place]!
  if (cached.length === length) {
    let i = 0
    while (i < length && cached.charCodeAt(i) === bytes[start + i]) i++
    if (i === length) return cached
  }
  const text = platformBytes.decode(bytes, start, end)
  texts[place] = text
  return text
}
