import send from '@fastify/send'
import { RingsetError } from '@ringset/base'
import type { Presentation } from './file-store.ts'

/** The number of leading bytes needed to detect a file's format. */
export const headBytes = 4_100

/** The formats that browsers may show. None of them can contain a script. */
const passiveTypes: ReadonlySet<string> = new Set([
  ...['png', 'apng', 'jpeg', 'gif', 'webp', 'avif'].map(format => `image/${format}`),
  ...['mp4', 'webm', 'ogg', 'quicktime'].map(format => `video/${format}`),
  ...['mpeg', 'mp4', 'x-m4a', 'webm', 'aac', 'ogg', 'wav', 'flac'].map(format => `audio/${format}`)
])

/** A media type without its parameters. */
export const essenceOf = (type: string): string => type.split(';')[0]!.trim().toLowerCase()

/** The media type implied by a file extension. */
export const typeOfName = (name: string): string | undefined => send.mime.getType(name) ?? undefined

/** Throws FILE_TYPE_REFUSED. @param accepted the allowed media types, from `files.types`. */
export function checkType(accepted: readonly string[], type: string): void {
  const family = `${type.split('/')[0]}/*`
  if (accepted.length === 0 || accepted.includes(type) || accepted.includes(family)) return
  throw new RingsetError('FILE_TYPE_REFUSED', `the cluster accepts only ${accepted.join(', ')}`)
}

/**
 * The type under which browsers may display a file inline; empty if they must download it. It is
 * derived from the content alone. Throws FILE_TYPE_REFUSED if the declared type would evade
 * `accepted`.
 */
export async function inlineTypeOf(
  head: Buffer,
  declared: string,
  accepted: readonly string[]
): Promise<string> {
  const { fileTypeFromBuffer } = await import('file-type')
  const found = await fileTypeFromBuffer(head).catch(() => undefined)
  const type = essenceOf(found?.mime ?? '')
  if (passiveTypes.has(type)) return type
  if (accepted.length === 0 || !passiveTypes.has(declared)) return ''
  throw new RingsetError(
    'FILE_TYPE_REFUSED',
    `the content of the file does not match the declared type ${declared}`
  )
}

/** Strips bidirectional control characters, which could disguise the extension. */
export const safeName = (name: string): string =>
  name.toWellFormed().replaceAll(/[\p{Cc}\p{Bidi_Control}/\\]/gu, '_')

export function presentationOf(name: string, inlineType: string, download: boolean): Presentation {
  const isInline = inlineType !== '' && !download
  const encoded = encodeURIComponent(name).replaceAll(
    /['()*]/g,
    mark => `%${mark.charCodeAt(0).toString(16)}`
  )
  return {
    contentType: isInline ? inlineType : 'application/octet-stream',
    disposition: `${isInline ? 'inline' : 'attachment'}; filename*=UTF-8''${encoded}`
  }
}
