import { isUtf8 } from 'node:buffer'
import { RingsetError } from '@ringset/base'

const charsetParameter = /;\s*charset\s*=\s*"?([^\s;"]{1,40})/i
/** Matches the charsets that can be decoded as UTF-8, which includes ASCII. */
const unicodeLabel = /^(?:utf-?8|(?:us-)?ascii)$/i

/**
 * Decodes an HTTP body as text, and strips any byte order mark. Assumes UTF-8 unless the content
 * type specifies another encoding from the Encoding Standard. Rejects with BAD_REQUEST if the
 * encoding is unknown or the body cannot be decoded.
 */
export async function textOfBody(body: Buffer, contentType = ''): Promise<string> {
  const label = charsetParameter.exec(contentType)?.[1] ?? 'utf-8'
  if (unicodeLabel.test(label)) {
    if (isUtf8(body)) return utf8Text(body)
    const text = 'the body is not UTF-8; convert it, or specify its `charset` in `Content-Type`'
    throw new RingsetError('BAD_REQUEST', text)
  }
  // Use a library decoder, because Node's decoders differ between versions, and some are not
  // strict.
  const { TextDecoder } = await import('@exodus/bytes/encoding.js')
  try {
    const decoder = new TextDecoder(label, { fatal: true })
    // Prefer UTF-8 if the body is valid UTF-8. Many libraries declare Latin-1 for any body, and
    // real Latin-1 text is almost never valid UTF-8.
    if (decoder.encoding === 'windows-1252' && isUtf8(body)) return utf8Text(body)
    return decoder.decode(body)
  } catch {
    throw new RingsetError(
      'BAD_REQUEST',
      `the body cannot be decoded as ${label}; send UTF-8, or use a label such as iso-8859-1`
    )
  }
}

const utf8Text = (body: Buffer): string => body.toString().replace(/^\ufeff/, '')
