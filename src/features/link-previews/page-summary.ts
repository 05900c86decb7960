import { isUtf8 } from 'node:buffer'
import type { Transform } from 'node:stream'
import { MIMEType } from 'node:util'
import { createBrotliDecompress, createUnzip } from 'node:zlib'
import { getBOMEncoding, legacyHookDecode, normalizeEncoding } from '@exodus/bytes/encoding.js'
import { Tokenizer } from 'htmlparser2'

/** The size limit of a page after its decompression. */
const pageBytesMax = 1_048_576

const headTags = ['base', 'link', 'meta', 'noscript', 'script', 'style', 'title']
const factNames = ['og:title', 'title', 'og:description', 'description']

const decompressors: Readonly<Record<string, () => Transform>> = {
  gzip: createUnzip,
  'x-gzip': createUnzip,
  deflate: createUnzip,
  br: createBrotliDecompress
}

interface Head {
  /** The title, and the content of the `meta` elements by name. */
  readonly facts: ReadonlyMap<string, string>
  readonly encoding: string | undefined
}

/** `pageSummary` for the body of a response, with its `Content-Type` and `Content-Encoding`. */
export async function answerSummary(body: Buffer, contentType: string, contentEncoding: string) {
  const coding = contentEncoding.trim().toLowerCase()
  const isCompressed = Object.hasOwn(decompressors, coding)
  const page = isCompressed ? await decompressed(body, decompressors[coding]!()) : body
  return pageSummary(page, contentType)
}

/**
 * Decompresses the first `pageBytesMax` bytes. A truncated or corrupt body yields its readable
 * prefix.
 */
function decompressed(body: Buffer, stream: Transform): Promise<Buffer> {
  return new Promise(resolve => {
    const pieces: Buffer[] = []
    let bytes = 0
    const end = (): void => {
      stream.destroy()
      resolve(Buffer.concat(pieces))
    }
    stream.on('data', (piece: Buffer) => {
      pieces.push(piece)
      bytes += piece.length
      if (bytes >= pageBytesMax) end()
    })
    stream.on('end', end).on('error', end).end(body)
  })
}

/** The title and the description of an HTML page. Undefined if it has no title. */
export function pageSummary(
  page: Buffer,
  contentType: string
): { title: string; description: string } | undefined {
  const certain = getBOMEncoding(page) ?? encodingOfType(contentType)
  // Ignore the last character, because the page may have been truncated in the middle of it.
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
  // If this declaration was readable, the page cannot really use either of these encodings.
  if (encoding?.startsWith('utf-16')) return 'utf-8'
  return encoding === 'x-user-defined' ? 'windows-1252' : encoding
}

/**
 * Reads to the end unless the head has a title and a description: frameworks that stream a page put
 * them into its body. The tokenizer keeps no open elements, so its time is linear for any nesting.
 */
function headOf(html: string): Head {
  const facts = new Map<string, string>()
  let encoding: string | undefined
  let title: string | undefined
  let tag = ''
  let attributes: Record<string, string> = {}
  let name = ''
  let value = ''
  /** The nesting depth of SVG elements, whose titles must not be mistaken for the page title. */
  let openDrawings = 0
  const endTag = (isSelfClosing: boolean): void => {
    if (tag === 'svg' && !isSelfClosing) openDrawings++
    if (tag === 'title' && openDrawings === 0 && !facts.has(tag)) title = ''
    if (!headTags.includes(tag) && isComplete(facts)) tokenizer.pause()
    if (tag !== 'meta') return
    const { name = '', property = name, content = '' } = attributes
    const fact = property.toLowerCase()
    if (factNames.includes(fact) && !facts.get(fact)) facts.set(fact, content)
    encoding ??= encodingOfMeta(attributes)
  }
  const addText = (part: string): void => {
    if (title !== undefined) title += part
  }
  const ignore = (): void => {}
  const tokenizer = new Tokenizer(
    {},
    {
      onopentagname(start, end) {
        tag = html.slice(start, end).toLowerCase()
        attributes = {}
      },
      onattribname(start, end) {
        name = html.slice(start, end).toLowerCase()
        value = ''
      },
      onattribdata(start, end) {
        value += html.slice(start, end)
      },
      onattribentity(codePoint) {
        value += String.fromCodePoint(codePoint)
      },
      onattribend() {
        if (tag === 'meta') attributes[name] ??= value
      },
      onopentagend: () => endTag(false),
      onselfclosingtag: () => endTag(true),
      ontext: (start, end) => addText(html.slice(start, end)),
      ontextentity: codePoint => addText(String.fromCodePoint(codePoint)),
      onclosetag(start, end) {
        const closed = html.slice(start, end).toLowerCase()
        if (closed === 'svg' && openDrawings > 0) openDrawings--
        if (closed === 'title' && title !== undefined) facts.set(closed, title)
        title = undefined
      },
      oncdata: ignore,
      oncomment: ignore,
      ondeclaration: ignore,
      onprocessinginstruction: ignore,
      onend: ignore
    }
  )
  tokenizer.write(html)
  return { facts, encoding }
}

const isComplete = (facts: Head['facts']): boolean =>
  !!(facts.get('og:title') || facts.get('title')) &&
  !!(facts.get('og:description') || facts.get('description'))

function oneLine(text: string | undefined, length: number): string {
  const line = (text ?? '')
    .slice(0, 16 * length)
    .replaceAll(/[\s\p{Cc}\p{Bidi_Control}]+/gu, ' ')
    .trim()
  return line.length > length ? `${line.slice(0, length).replace(/\p{Cs}$/u, '')}…` : line
}
