/**
 * Lists, tables, headings and quotes, parsed by markdown-it. The page loads it on demand. It must
 * be fast even on hostile input: `marked` 18 needed over a second for 8,000 characters.
 */
import MarkdownIt from 'markdown-it'
import { codeAt, linesOf } from './code-blocks.ts'
import { type Block, blockStarts, Parser } from './markdown.ts'

/** The maximum length for block parsing. Longer texts get only inline styles and code. */
const maxLength = 65_536
/** The maximum tokens for block parsing. A list item or table cell takes three to five. */
const maxTokens = 6_000

const markdown = new MarkdownIt('zero', { maxNesting: 20 })
type Token = ReturnType<typeof markdown.parse>[number]
type Rule = ReturnType<typeof markdown.block.ruler.getRules>[number]
type State = Parameters<Rule>[0]

const lineOf = (state: State, line: number): string =>
  state.src.slice(state.bMarks[line]! + state.tShift[line]!, state.eMarks[line])

const { ruler } = markdown.block
const endsOthers = { alt: ['paragraph', 'blockquote'] }
for (const [name, start] of Object.entries(blockStarts)) {
  const [rule] = new MarkdownIt('zero').enable(name).block.ruler.getRules('')
  const isStart: Rule = (state, line, ...rest) =>
    start.test(lineOf(state, line)) && rule!(state, line, ...rest)
  ruler.at(name, isStart, endsOthers)
}
ruler.at('fence', fence, endsOthers)
ruler.before('paragraph', 'end', endsBlock, endsOthers)
markdown.enable([...Object.keys(blockStarts), 'fence', 'table'])

function fence(state: State, start: number, end: number, isTest: boolean): boolean {
  if (!lineOf(state, start).startsWith('```')) return false
  const last = isTest ? Math.min(start + 2, end) : end
  const lineAt = (line: number) =>
    line < last ? state.getLines(line, line + 1, state.blkIndent, false) : undefined
  const code = codeAt(lineAt, start)
  if (!code || isTest) return !!code
  state.line = code.end
  Object.assign(state.push('fence', 'code', 0), {
    content: code.block.text,
    info: code.block.language ?? '',
    map: [start, code.end]
  })
  return true
}

/** Ends a quote, list or table at a plain line, which CommonMark would treat as a continuation. */
function endsBlock(state: State, line: number, _: number, isTest: boolean): boolean {
  if (!isTest) return false
  if (state.parentType === 'table') return !lineOf(state, line).includes('|')
  if (state.parentType === 'blockquote' || state.sCount[line]! < state.blkIndent) return true
  // In CommonMark, only a list that starts with 1 can interrupt a paragraph.
  return blockStarts.list.test(lineOf(state, line))
}

interface Node {
  readonly token: Token
  readonly children: Node[]
}

function treeOf(tokens: readonly Token[]): Node[] {
  const levels: Node[][] = [[]]
  for (const token of tokens) {
    const node: Node = { token, children: [] }
    if (token.nesting < 0) levels.pop()
    else levels.at(-1)!.push(node)
    if (token.nesting > 0) levels.push(node.children)
  }
  return levels[0]!
}

/** Like `parseMarkdown`, with all kinds of blocks. */
export function parseBlocks(
  text: string,
  mentions: readonly string[] = [],
  groups: readonly string[] = []
): Block[] {
  const parser = new Parser(mentions, groups)
  const lines = linesOf(text)
  const tokens: Token[] = []
  if (text.length <= maxLength) {
    markdown.block.parse(lines.join('\n'), markdown, { tableCellBudget: maxTokens }, tokens)
  }
  if (tokens.length === 0 || tokens.length > maxTokens) return parser.blocks(lines)
  const nodes = treeOf(tokens)
  const hasHeading = nodes.some(({ token }) => token.type === 'heading_open')
  const blocks: Block[] = []
  let start = 0
  for (const node of nodes) {
    const [from, to] = node.token.map!
    if (node.token.type === 'paragraph_open' || isInDoubt(node, lines, hasHeading)) continue
    blocks.push(...parser.blocks(lines.slice(start, from)), blockOf(node, parser))
    start = to
  }
  return [...blocks, ...parser.blocks(lines.slice(start))]
}

const countOf = (text: string): number => text.replace(/[\s|>#*:.`\\-]+/g, '').length

const contentCount = ({ token, children }: Node): number =>
  children.reduce((sum, child) => sum + contentCount(child), countOf(token.content + token.info))

/**
 * Whether a block is ambiguous and should stay plain text, such as `- 5 °C`, two dates, or a row
 * with too many cells.
 */
function isInDoubt(node: Node, lines: readonly string[], hasHeading: boolean): boolean {
  const { token, children } = node
  const source = lines.slice(...token.map!)
  if (contentCount(node) !== countOf(source.join(''))) return true
  if (!token.type.endsWith('list_open')) return false
  const count = source.filter(line => line.trim() !== '').length
  if (count === 1) return !hasHeading
  const [first = 0, second] = children.map(item => Number(item.token.info))
  return first > 1 && count === children.length && second !== first + 1
}

function blockOf({ token, children }: Node, parser: Parser): Block {
  const spansOf = ([inline]: readonly Node[]) => parser.spans(inline?.token.content ?? '')
  const blocksOf = (nodes: readonly Node[]) => nodes.map(node => blockOf(node, parser))
  switch (token.type) {
    case 'fence':
      return { kind: 'code', text: token.content, language: token.info || undefined }
    case 'hr':
      return { kind: 'rule' }
    case 'heading_open':
      return { kind: 'heading', level: token.markup.length, spans: spansOf(children) }
    case 'blockquote_open':
      return { kind: 'quote', blocks: blocksOf(children) }
    case 'bullet_list_open':
    case 'ordered_list_open': {
      const items = children.map(item => ({
        number: item.token.info ? Number(item.token.info) : undefined,
        blocks: blocksOf(item.children)
      }))
      return { kind: 'list', items }
    }
    case 'table_open': {
      const rows = children.flatMap(part => part.children).map(row => row.children)
      const aligns = rows[0]!.map(cell => `${cell.token.attrGet('style')}`.split(':')[1] ?? '')
      return {
        kind: 'table',
        aligns,
        rows: rows.map(row => row.map(cell => spansOf(cell.children)))
      }
    }
    default:
      return { kind: 'text', spans: spansOf(children) }
  }
}
