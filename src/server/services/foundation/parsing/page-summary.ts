import { isUtf8 } from 'node:buffer'
import { MIMEType } from 'node:util'
import { getBOMEncoding, legacyHookDecode, normalizeEncoding } from '@exodus/bytes/encoding.js'
import { Parser } from 'htmlparser2'

/** The time for a tag can grow with the number of earlier ones. */
const tagsMax = 1_000

interface Head {
  /** The title, and the content of the `meta` elements by name. */
  readonly facts: ReadonlyMap<string, string>
  readonly encoding: string | undefined
}

/** The title and the description of an HTML page. Undefined if it has no title. */
export function pageSummary(
  page: Buffer,
  contentType: string
): { title: string; description: string } | undefined {
  const certain = getBOMEncoding(page) ?? encodingOfType(contentType)
  // The page may have been cut within its last character.
  const first = certain ?? (isUtf8(withoutLastCharacter(page)) ? 'utf-8' : 'windows-1252')
  let head = headOf(legacyHookDecode(page, first))
  // HTML Standard, "Changing the encoding while parsing".
  if (certain === undefined && head.encoding !== undefined && head.encoding !== first)
    head = headOf(legacyHookDecode(page, head.encoding))
  const { facts } = head
  const title = oneLine(facts.get('og:title') || facts.get('title'), 150)
  const description = oneLine(facts.get('og:description') || facts.get('description'), 300)
  return title === '' ? undefined : { title, description }
}

function withoutLastCharacter(page: Buffer): Buffer {
  return page.subarray(0, page.findLastIndex(byte => byte < 0x80) + 1)
}

function encodingOfType(contentType: string): string | undefined {
  try {
    return normalizeEncoding(new MIMEType(contentType).params.get('charset') ?? '') ?? undefined
  } catch {
    return undefined
  }
}

function encodingOfMeta(attributes: Readonly<Record<string, string>>): string | undefined {
  const { charset, content = '', 'http-equiv': header = '' } = attributes
  const inContent = /^content-type$/i.test(header)
    ? /charset ?= ?["']?([\w:.-]+)/i.exec(content)
    : null
  const encoding = normalizeEncoding(charset ?? inContent?.[1] ?? '') ?? undefined
  // A page in which this declaration can be read has neither of these encodings.
  if (encoding?.startsWith('utf-16')) return 'utf-8'
  return encoding === 'x-user-defined' ? 'windows-1252' : encoding
}

function headOf(html: string): Head {
  const facts = new Map<string, string>()
  let encoding: string | undefined
  let title: string | undefined
  let tags = 0
  const parser = new Parser({
    onopentag(tag, attributes) {
      if (tag === 'title' && !facts.has(tag)) title = ''
      if (tag === 'meta') {
        const { name = '', property = name, content = '' } = attributes
        facts.set(property.toLowerCase(), content)
        encoding ??= encodingOfMeta(attributes)
      }
      if (tag === 'body' || ++tags > tagsMax) parser.pause()
    },
    ontext(part) {
      if (title !== undefined) title += part
    },
    onclosetag(tag) {
      if (tag === 'title' && title !== undefined) facts.set(tag, title)
      title = undefined
    }
  })
  parser.write(html)
  return { facts, encoding }
}

function oneLine(text: string | undefined, length: number): string {
  const line = (text ?? '')
    .slice(0, 16 * length)
    .replaceAll(/[\s\p{Cc}\p{Bidi_Control}]+/gu, ' ')
    .trim()
  return line.length > length ? `${line.slice(0, length).replace(/\p{Cs}$/u, '')}…` : line
}
