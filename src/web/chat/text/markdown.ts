/**
 * The Markdown of messages. Unlike CommonMark it keeps line breaks and indentation, and has no
 * HTML, images, headings or nested blocks. In doubt, a sign remains text.
 * The time grows with the length of the text (ADR 101).
 */
import { addressAt, addressStart, wordAt } from './links.ts'

type Style = 'strong' | 'em' | 's'

interface Link {
  readonly kind: 'link'
  readonly text: string
  readonly href: string
  /** This and the address as it is written are set if the text is not the address. */
  readonly host?: string
  readonly address?: string
}

export type Span =
  | string
  | { readonly kind: 'code'; readonly text: string }
  | { readonly kind: 'mention'; readonly text: string; readonly name: string }
  | Link
  | { readonly kind: Style; readonly spans: readonly Span[] }

export type Block =
  | { readonly kind: 'text' | 'quote'; readonly spans: readonly Span[] }
  | { readonly kind: 'code'; readonly text: string }
  /** `start`: the first number; undefined for bullets. */
  | { readonly kind: 'list'; readonly start: number | undefined; readonly items: Span[][] }

/** Further addresses of a message remain text. */
const maxLinks = 100
/** The same after addresses of this total length, also invalid ones. */
const maxLinksLength = 12_000
/** Further `@` remain text. Each is compared with all mentioned names. */
const maxMentions = 200
/** Further lines stay together. */
const maxLines = 5_000
/** Further signs of a message remain text. This bounds the work and the number of elements. */
const maxMarks = 1_000
/** A folded text shows about this number of characters. */
const foldedLength = 2_000
/** Three of the longest emoji, with spaces. */
const maxEmojiLength = 64

const styles: Readonly<Record<string, readonly Style[]>> = {
  '*': ['em'],
  _: ['em'],
  '**': ['strong'],
  '***': ['strong', 'em'],
  '~~': ['s']
}
const fence = /^(`{3,})[^`]*$/
const linePrefixes = {
  quote: /^>(?: (?!\d)|$)/,
  bullet: /^[-*] (?=\S)/,
  number: /^[1-9]\d{0,5}\. (?=\S)/
}
/** Its backslash and underscores are no marks. */
const shrug = /¯\\_\(ツ\)_\/¯/
const marks = new RegExp(
  `${shrug.source}|\\\\[*_~\`[]|\`+|\\*+|_+|~+|[@[]|${addressStart.source}`,
  'gi'
)
const label = /\[([^[\]\n\p{Bidi_Control}]{1,200})\]\(/uy
/** A character of a script whose words have spaces between them. */
const wordCharacter =
  /[[\p{L}\p{M}\p{N}]--[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Hang}\p{sc=Thai}]]/v
/** A word, a file name or a path goes on with this. */
const continuation = new RegExp(`^[._@\\-]?${wordCharacter.source}`, 'v')
/** Beside these, a sign belongs to a path, a pattern or a formula. */
const beforeNoStyle = /[./\\^=+)\]<>-]/

/** @param mentions the handles and uids that `@` may precede */
export function parseMarkdown(text: string, mentions: readonly string[] = []): Block[] {
  // A browser needs quadratic time to normalise or draw a run of combining marks.
  const lines = text.replace(/(\p{M}{2,30})\p{M}*/gu, '$1').split(/\r?\n/)
  if (lines.length > maxLines) lines.push(lines.splice(maxLines).join('\n'))
  return new Parser(mentions).blocks(lines)
}

/** A mark that may be closed later, and the position of its text in the spans. */
interface Opener {
  readonly mark: string
  readonly at: number
}

type Name = readonly [name: string, upperCase: string]

class Parser {
  readonly #mentions: readonly Name[]
  #marks = 0
  #links = 0
  #linksLength = 0
  #mentionMarks = 0

  constructor(mentions: readonly string[]) {
    this.#mentions = mentions
      .map(name => [name, name.toUpperCase()] as const)
      .sort(([a], [b]) => b.length - a.length)
  }

  blocks(lines: readonly string[]): Block[] {
    const blocks: Block[] = []
    for (let at = 0, end = 0; at < lines.length; at = end) {
      const kind = ++this.#marks > maxMarks ? ('rest' as const) : kindAt(lines, at)
      const closing = fence.exec(lines[at]!)?.[1]
      const continues = (): boolean => {
        if (kind === 'code') return end === at + 1 || !lines[end - 1]!.trimEnd().endsWith(closing!)
        if (kind === 'rest') return true
        if (kind === 'text') return kindAt(lines, end) === kind
        return follows(lines[end - 1]!, lines[end]!) && ++this.#marks <= maxMarks
      }
      for (end = at + 1; end < lines.length && continues(); ) end++
      const own = lines.slice(at, end)
      if (kind === 'code') {
        // Text beside the backticks may be the name of a language, but also a command.
        const rest = own.join('\n').trimEnd().slice(closing!.length)
        const code = rest.endsWith(closing!) ? rest.slice(0, -closing!.length) : rest
        blocks.push({ kind, text: code.replace(/^ *\n|\n$/g, '') })
      } else if (kind === 'text' || kind === 'rest') {
        // Blocks have a distance of their own.
        const text = own.slice(own[0] === '' ? 1 : 0).join('\n')
        if (text.trim() !== '') blocks.push({ kind: 'text', spans: this.#spans(text) })
      } else {
        const texts = own.map(line => line.replace(linePrefixes[kind], ''))
        if (kind === 'quote') blocks.push({ kind, spans: this.#spans(texts.join('\n')) })
        else {
          const start = kind === 'number' ? Number.parseInt(own[0]!, 10) : undefined
          blocks.push({ kind: 'list', start, items: texts.map(text => this.#spans(text)) })
        }
      }
    }
    return blocks
  }

  #spans(text: string): Span[] {
    const spans: Span[] = []
    const openers: Opener[] = []
    let at = 0
    for (const { 0: mark, index } of text.matchAll(marks)) {
      if (index < at) continue
      if (++this.#marks > maxMarks) break
      if (index > at) spans.push(text.slice(at, index))
      at = index + mark.length
      if (Object.hasOwn(styles, mark)) {
        addStyleMark(spans, openers, mark, text[index - 1] ?? ' ', text.slice(at, at + 2))
        continue
      }
      const [span, length] = this.#spanAt(text, index, mark, openers) ?? [mark, mark.length]
      spans.push(span)
      at = index + length
    }
    if (at < text.length) spans.push(text.slice(at))
    return spans
  }

  /** The span that begins with a mark, and the number of characters that it replaces. */
  #spanAt(
    text: string,
    index: number,
    mark: string,
    openers: Opener[]
  ): [Span, number] | undefined {
    if (mark[0] === '\\') return undefined
    if (mark[0] === '`') {
      // Some people type it as an apostrophe.
      const isText = mark.length > 3 || wordCharacter.test(text[index - 1] ?? '')
      const end = isText ? -1 : text.indexOf(mark, index + mark.length)
      if (end < 0) return undefined
      const code = text.slice(index + mark.length, end)
      return [{ kind: 'code', text: code }, code.length + 2 * mark.length]
    }
    if (mark === '@') {
      if (++this.#mentionMarks > maxMentions) return undefined
      const name = mentionAt(text, index, this.#mentions)
      if (name === undefined) return undefined
      return [
        { kind: 'mention', text: text.slice(index, index + 1 + name.length), name },
        name.length + 1
      ]
    }
    label.lastIndex = index
    const labelled = label.exec(text)
    if (!labelled && !addressStart.test(mark)) return undefined
    if (++this.#links > maxLinks || this.#linksLength > maxLinksLength) return undefined
    const start = index + (labelled?.[0].length ?? 0)
    let address = addressAt(text, start)
    this.#linksLength += (address?.text ?? wordAt(text, start)).length
    if (!address) return undefined
    if (labelled) {
      const end = start + address.text.length
      if (text[end] !== ')') return undefined
      const { href, host } = new URL(address.href)
      return [
        { kind: 'link', text: labelled[1]!, href, host, address: address.text },
        end + 1 - index
      ]
    }
    const closer = openers.at(-1)?.mark
    if (closer && address.text.endsWith(closer)) {
      address = addressAt(address.text.slice(0, -closer.length), 0) ?? address
    }
    return [{ kind: 'link', ...address }, address.text.length]
  }
}

/** One line is neither a list nor a block of code: `- 5 °C`, `24. Dezember`. */
function kindAt(lines: readonly string[], at: number): ReturnType<typeof kindOf> {
  const kind = kindOf(lines[at]!)
  const next = lines[at + 1]
  if (kind === 'text' || kind === 'quote') return kind
  return next !== undefined && (kind === 'code' || follows(lines[at]!, next)) ? kind : 'text'
}

/** Whether two lines belong to one list or quote. The browser counts the items itself. */
function follows(line: string, next: string): boolean {
  const kind = kindOf(line)
  const isNext = kind !== 'number' || Number.parseInt(next, 10) === Number.parseInt(line, 10) + 1
  return kind === kindOf(next) && isNext
}

function kindOf(line: string): 'code' | 'text' | keyof typeof linePrefixes {
  if (fence.test(line)) return 'code'
  const kinds = ['quote', 'bullet', 'number'] as const
  return kinds.find(kind => linePrefixes[kind].test(line)) ?? 'text'
}

/** Closes the style that the same mark has opened, or opens one. `2*3*4` and `a_b_c` have none. */
function addStyleMark(
  spans: Span[],
  openers: Opener[],
  mark: string,
  before: string,
  after: string
): void {
  const inWord = mark === '_' ? /[\p{L}\p{N}]/u : wordCharacter
  const goesOn = inWord.test(after[0] ?? '') || /^(\.\w|[/\\])/.test(after)
  const open = openers.findIndex(opener => opener.mark === mark)
  if (open >= 0 && /\S/.test(before) && !goesOn) {
    const [, ...inner] = spans.splice(openers.splice(open)[0]!.at)
    spans.push(...styles[mark]!.reduce<Span[]>((spans, kind) => [{ kind, spans }], inner))
    return
  }
  const begins = /^[^\s./\\,)]/.test(after) && !inWord.test(before) && !beforeNoStyle.test(before)
  if (open < 0 && begins) openers.push({ mark, at: spans.length })
  spans.push(mark)
}

/**
 * The longest of the names that follows the `@` at `index` as a whole word. The case only decides
 * between uids that differ in nothing else.
 */
function mentionAt(text: string, index: number, names: readonly Name[]): string | undefined {
  if (wordCharacter.test(text[index - 1] ?? '')) return undefined
  const typed = (name: string): string => text.slice(index + 1, index + 1 + name.length)
  const longest = typed(names[0]?.[0] ?? '').toUpperCase()
  return names
    .filter(([, upperCase]) => longest.slice(0, upperCase.length) === upperCase)
    .map(([name]) => name)
    .filter(
      name => !continuation.test(text.slice(index + 1 + name.length, index + 3 + name.length))
    )
    .sort((a, b) => b.length - a.length || +(typed(b) === b) - +(typed(a) === a))
    .find(name => typed(name).toLowerCase() === name.toLowerCase())
}

/** Those of the names that the text mentions outside code. */
export function mentionsIn(text: string, names: readonly string[]): string[] {
  const lowerCase = text.toLowerCase()
  const candidates = names.filter(name => lowerCase.includes(`@${name.toLowerCase()}`))
  const spans = parseMarkdown(text, candidates).flatMap(leavesOfBlock)
  const found = spans.flatMap(span =>
    typeof span !== 'string' && 'name' in span ? [span.name] : []
  )
  return [...new Set(found)]
}

/** The links that may have a preview: not those in code or in `<…>`. */
export function previewableLinks(text: string): { address: string; href: string }[] {
  return parseMarkdown(text)
    .flatMap(leavesOfBlock)
    .filter(span => typeof span !== 'string' && span.kind === 'link')
    .map(({ text, address = text, href }) => ({ address, href }))
    .filter(({ address }) => !text.includes(`<${address}`))
}

/** What looks like a mention, but is none of these names. */
export function unknownMentions(text: string, names: readonly string[]): string[] {
  const word = `${wordCharacter.source}{1,64}`
  const handles = new RegExp(`(?<=@)(?:${word}(?:[._\\-]${word}){0,9}|\\p{L}{1,32})`, 'gv')
  const typed = mentionsIn(text, text.match(handles)?.slice(0, maxMentions) ?? [])
  const known = mentionsIn(text, names)
  const isKnown = (one: string): boolean =>
    mentionsIn(`@${one}`, known).length > 0 || known.some(name => name.startsWith(`${one} `))
  return typed.filter(one => !isKnown(one))
}

/** The beginning of a text in one line, without the signs of Markdown. */
export function plainText(text: string, maxLength = 200): string {
  return parseMarkdown(text.slice(0, 2 * maxLength))
    .map(block => leavesOfBlock(block).map(span => (typeof span === 'string' ? span : span.text)))
    .map(texts => texts.join(''))
    .join(' ')
    .replace(/\s+/g, ' ')
    .trim()
    .slice(0, maxLength)
}

type Leaf = Exclude<Span, { kind: Style }>

function leavesOfBlock(block: Block): Leaf[] {
  if (block.kind === 'code') return [block]
  return leavesOf(
    block.kind === 'list'
      ? block.items.flatMap((item, at) => [
          at > 0 ? ', ' : '',
          block.start ? `${block.start + at}. ` : '',
          ...item
        ])
      : block.spans
  )
}

function leavesOf(spans: readonly Span[]): Leaf[] {
  return spans.flatMap(span => {
    if (typeof span === 'string' || !('spans' in span)) return [span]
    // Without its line, the text would say the opposite.
    return span.kind === 's' ? ['~', ...leavesOf(span.spans), '~'] : leavesOf(span.spans)
  })
}

/**
 * The beginning of a long text. The browser lays out hidden text too, and for some scripts the time
 * grows faster than the length. An address is not cut, because its part leads to another page.
 */
export function foldedText(text: string): string {
  const head = text.slice(0, foldedLength)
  const { index } = [...head.matchAll(new RegExp(addressStart, 'gi'))].at(-1) ?? {}
  if (index === undefined || /\s/.test(head.slice(index))) return head
  const length = addressAt(text, index)?.text.length
  return text.slice(0, length === undefined ? index : Math.max(foldedLength, index + length))
}

/** True for more than twenty lines, also in the widest window. */
export function isLong(text: string): boolean {
  return text.length > foldedLength || text.split('\n', 22).length > 21
}

/** True for one to three emoji without other text. They are shown larger. */
export function isOnlyEmoji(text: string): boolean {
  return text.length <= maxEmojiLength && /^(?:\p{RGI_Emoji}\s*){1,3}$/v.test(text)
}
