/**
 * The Markdown of messages: styles, links, mentions and code blocks. Unlike CommonMark it keeps
 * line breaks and indentation, and has no HTML or images. Ambiguous delimiters stay plain text.
 * Parsing time is proportional to the length of the text. markdown-blocks.ts adds the other blocks.
 */
import { codeAt, linesOf } from './code-blocks.ts'
import { addressAt, addressStart, disguisedHost, wordAt } from './links.ts'

type Style = 'strong' | 'em' | 's'

interface Link {
  readonly kind: 'link'
  readonly text: string
  readonly href: string
  /** The host of the link, if the text does not show it. */
  readonly host?: string | undefined
  /** The address as it is written, if the text is not the address. */
  readonly address?: string
}

export type Span =
  | string
  | { readonly kind: 'code'; readonly text: string }
  | { readonly kind: 'mention' | 'group'; readonly text: string; readonly name: string }
  | Link
  | { readonly kind: Style; readonly spans: readonly Span[] }

export type Block =
  | { readonly kind: 'text'; readonly spans: readonly Span[] }
  | { readonly kind: 'heading'; readonly level: number; readonly spans: readonly Span[] }
  | { readonly kind: 'code'; readonly text: string; readonly language?: string | undefined }
  | { readonly kind: 'quote'; readonly blocks: readonly Block[] }
  /** `number` is the item number as written, or undefined for bullets. */
  | { readonly kind: 'list'; readonly items: { number: number | undefined; blocks: Block[] }[] }
  /**
   * The first row has the headings. `aligns` gives each column's alignment, which is empty by
   * default.
   */
  | { readonly kind: 'table'; readonly aligns: readonly string[]; readonly rows: Span[][][] }
  | { readonly kind: 'rule' }

type BasicBlock = Extract<Block, { kind: 'text' | 'code' }>

/** The maximum links per message. Further URLs stay plain text. */
const maxLinks = 100
/** The maximum total length of a message's URLs, including invalid ones. */
const maxLinksLength = 12_000
/**
 * The maximum number of `@` and `#` signs to parse; the rest stay plain text. Each has to be
 * compared with all mentioned names.
 */
const maxMentions = 200
/**
 * The maximum delimiters per message. Further delimiters stay plain text. This bounds the work and
 * the number of elements.
 */
const maxMarks = 1_000
/** A collapsed text shows about this many characters. */
const foldedLength = 2_000
/** A length that fits three of the longest emoji, with spaces. */
const maxEmojiLength = 64

const styles: Readonly<Record<string, readonly Style[]>> = {
  '*': ['em'],
  _: ['em'],
  '**': ['strong'],
  '***': ['strong', 'em'],
  '~~': ['s']
}
/** Patterns that start a block. `> 50 people` and `# of users` do not start blocks. */
export const blockStarts = {
  blockquote: /^>(?: (?!\d)|$)/,
  list: /^(?:[-*]|[1-9]\d{0,5}\.) {1,4}(?=\S)/,
  heading: /^(?:# (?![\p{Ll}\d])|#{2,6} )(?=\S)(?!.* #+\s{0,9}$)/u,
  hr: /^-{3,}$/
}
/** The line below the headings of a table. */
const tableRule = /^(?=.*\|)(?=.*-)[-|: ]+$/
/** The shrug emoticon, whose backslash and underscores are not markup. */
const shrug = /¯\\_\(ツ\)_\/¯/
const marks = new RegExp(
  `${shrug.source}|\\\\[*_~\`[]|\`+|\\*+|_+|~+|[@#[]|${addressStart.source}`,
  'gi'
)
const label = /\[([^[\]\n\p{Bidi_Control}]{1,200})\]\(/uy
/** A character of a script whose words have spaces between them. */
export const wordCharacter =
  /[[\p{L}\p{M}\p{N}]--[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Hang}\p{sc=Thai}]]/v
/** Matches the continuation of a word, file name or path. */
const continuation = new RegExp(`^[._@\\-]?${wordCharacter.source}`, 'v')
/** Next to these characters, a delimiter belongs to a path, a pattern or a formula. */
const beforeNoStyle = /[./\\^=+)\]<>-]/

/**
 * Parses only text and code blocks.
 * @param mentions the handles and uids that can follow `@`
 * @param groups the names that can follow `#`
 */
export function parseMarkdown(
  text: string,
  mentions: readonly string[] = [],
  groups: readonly string[] = []
): BasicBlock[] {
  return new Parser(mentions, groups).blocks(linesOf(text))
}

/** False if markdown-blocks.ts would find nothing more than `parseMarkdown`. */
export function mayHaveBlocks(text: string): boolean {
  const patterns = [...Object.values(blockStarts), tableRule]
  return linesOf(text).some(line => patterns.some(pattern => pattern.test(line.trimStart())))
}

/** A delimiter that may be closed later, and the position of its text in the spans. */
interface Opener {
  readonly mark: string
  readonly at: number
}

type Name = readonly [name: string, upperCase: string]

const namesOf = (names: readonly string[]): Name[] =>
  names.map(name => [name, name.toUpperCase()] as const).sort(([a], [b]) => b.length - a.length)

/** Parses the parts of one message, which share its limits. */
export class Parser {
  readonly #names: Readonly<Record<'@' | '#', readonly Name[]>>
  #marks = 0
  #links = 0
  #linksLength = 0
  #mentionMarks = 0

  constructor(mentions: readonly string[], groups: readonly string[]) {
    this.#names = { '@': namesOf(mentions), '#': namesOf(groups) }
  }

  blocks(lines: readonly string[]): BasicBlock[] {
    const blocks: BasicBlock[] = []
    let start = 0
    for (let at = 0; at < lines.length && this.#marks < maxMarks; at++) {
      const code = codeAt(line => lines[line], at)
      if (!code) continue
      this.#marks += 2
      blocks.push(...this.text(lines.slice(start, at)), code.block)
      start = code.end
      at = start - 1
    }
    return [...blocks, ...this.text(lines.slice(start))]
  }

  /** Blocks have their own margins, so one empty line before a text is left out. */
  text(lines: readonly string[]): BasicBlock[] {
    const text = lines.slice(lines[0] === '' ? 1 : 0).join('\n')
    return text.trim() === '' ? [] : [{ kind: 'text', spans: this.spans(text) }]
  }

  spans(text: string): Span[] {
    const spans: Span[] = []
    const openers: Opener[] = []
    let at = 0
    for (const { 0: mark, index } of text.matchAll(marks)) {
      if (index < at || (mark === '#' && this.#names['#'].length === 0)) continue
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

  /** Parses the span at a delimiter, and returns it with the number of characters consumed. */
  #spanAt(
    text: string,
    index: number,
    mark: string,
    openers: Opener[]
  ): [Span, number] | undefined {
    if (mark[0] === '\\') return undefined
    if (mark[0] === '`') {
      // Treat a backtick right after a word character as text, because some people type it as an
      // apostrophe.
      const isText = mark.length > 3 || wordCharacter.test(text[index - 1] ?? '')
      const end = isText ? -1 : text.indexOf(mark, index + mark.length)
      if (end < 0) return undefined
      const code = text.slice(index + mark.length, end)
      return [{ kind: 'code', text: code }, code.length + 2 * mark.length]
    }
    if (mark === '@' || mark === '#') {
      if (++this.#mentionMarks > maxMentions) return undefined
      const name = mentionAt(text, index, this.#names[mark])
      if (name === undefined) return undefined
      return [
        {
          kind: mark === '@' ? 'mention' : 'group',
          text: text.slice(index, index + 1 + name.length),
          name
        },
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
    return [{ kind: 'link', ...address, host: disguisedHost(address) }, address.text.length]
  }
}

/**
 * Closes the style that the same delimiter opened, or opens one. `2*3*4` and `a_b_c` are not
 * styled.
 */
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
 * Returns the longest name that follows the sigil at `index` as a whole word. Case matters only for
 * uids that are otherwise identical.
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

/** The names that the text mentions outside code. */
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

/** Finds apparent mentions that match none of these names. */
export function unknownMentions(text: string, names: readonly string[]): string[] {
  const word = `${wordCharacter.source}{1,64}`
  const handles = new RegExp(`(?<=@)(?:${word}(?:[._\\-]${word}){0,9}|\\p{L}{1,32})`, 'gv')
  const typed = mentionsIn(text, text.match(handles)?.slice(0, maxMentions) ?? [])
  const known = mentionsIn(text, names)
  const isKnown = (one: string): boolean =>
    mentionsIn(`@${one}`, known).length > 0 || known.some(name => name.startsWith(`${one} `))
  return typed.filter(one => !isKnown(one))
}

/** The start of a text as a single line, without Markdown syntax. */
export function plainText(text: string, maxLength = 200): string {
  const lines = linesOf(text.slice(0, 2 * maxLength))
  const isTable = lines.some(line => tableRule.test(line))
  const isList = lines.filter(line => /^\s*[-*] \S/.test(line)).length > 1
  const shown = lines
    .filter(line => !tableRule.test(line))
    .map(line => (isTable ? line.replace(/^\||\|$/g, '') : line))
    .map(line => line.replace(blockStarts.heading, '').replace(blockStarts.blockquote, ''))
    .map(line => (isList ? line.replace(/^\s*[-*] /, '• ') : line))
  return parseMarkdown(shown.join('\n'))
    .map(block => leavesOfBlock(block).map(span => (typeof span === 'string' ? span : span.text)))
    .map(texts => texts.join(''))
    .join(' ')
    .replace(/\s+/g, ' ')
    .trim()
    .slice(0, maxLength)
}

type Leaf = Exclude<Span, { kind: Style }>

function leavesOfBlock(block: BasicBlock): Leaf[] {
  return block.kind === 'code' ? [block] : leavesOf(block.spans)
}

function leavesOf(spans: readonly Span[]): Leaf[] {
  return spans.flatMap(span => {
    if (typeof span === 'string' || !('spans' in span)) return [span]
    // Keep the tildes, because without the strikethrough the text would mean the opposite.
    return span.kind === 's' ? ['~', ...leavesOf(span.spans), '~'] : leavesOf(span.spans)
  })
}

/**
 * Truncates a long text for collapsed display. The browser lays out hidden text too, and for some
 * scripts the time grows faster than the length. URLs are never cut, because a truncated URL would
 * point to a different page.
 */
export function foldedText(text: string): string {
  const head = text.slice(0, foldedLength)
  const { index } = [...head.matchAll(new RegExp(addressStart, 'gi'))].at(-1) ?? {}
  if (index === undefined || /\s/.test(head.slice(index))) return head
  const length = addressAt(text, index)?.text.length
  return text.slice(0, length === undefined ? index : Math.max(foldedLength, index + length))
}

/** Whether a text takes more than twenty lines, even in the widest window. */
export function isLong(text: string): boolean {
  return text.length > foldedLength || text.split('\n', 22).length > 21
}

/** True for one to three emoji without other text. Such messages are displayed larger. */
export function isOnlyEmoji(text: string): boolean {
  return text.length <= maxEmojiLength && /^(?:\p{RGI_Emoji}\s*){1,3}$/v.test(text)
}
