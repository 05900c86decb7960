import { signal } from '@preact/signals'
import { namesOfAll } from '@ringset/base/input'
import { type MessageItem, scheduleNotices } from '@ringset/sdk/client'
import type { ComponentChildren } from 'preact'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { filesText } from '../../model/files/file-kind.ts'
import { handleOf, labelOf, loadNames, mentionNames, nameOf } from '../../model/people/names.ts'
import { callText } from '../../text/call-text.ts'
import {
  type Block,
  foldedText,
  isLong,
  isOnlyEmoji,
  mayHaveBlocks,
  parseMarkdown,
  plainText,
  type Span
} from '../../text/markdown.ts'
import { withEmoji } from '../emoji/shortcodes.ts'
import { showProfile } from '../overlays/profile-button.tsx'
import { addressOf, placeOfLink } from '../page-state.ts'
import { CodeBlock } from './code-block.tsx'
import { LongText } from './long-text.tsx'

type Shown = Pick<MessageItem, 'type' | 'text' | 'from' | 'recalled' | 'recalledBy' | 'content'>

/** Returns the placeholder to show instead of a message's text, or undefined to show the text. */
export function placeholderOf(message: Shown): string | undefined {
  const { type, text, from, recalled, recalledBy } = message
  if (recalled) {
    return recalledBy && recalledBy !== from
      ? t.message.recalledBy(labelOf(recalledBy))
      : t.message.recalled
  }
  const hasText =
    type === 'text' ||
    type === 'url' ||
    (type === 'structured' && (text !== '' || !!message.content.files?.length))
  return hasText ? undefined : t.message.unknownType
}

/** Returns a one-line preview of a message. */
export function previewOf(message: Shown): string {
  const { files = [], customType } = message.content
  if (customType === scheduleNotices.unsent) return t.later.unsent
  const parts = [files.length > 0 && filesText(files), withEmoji(plainText(message.text))]
  return placeholderOf(message) ?? callText(message) ?? parts.filter(Boolean).join(' · ')
}

interface MessageTextProps {
  readonly text: string
  readonly mentions: readonly string[] | undefined
  readonly mentionsAll?: boolean
  readonly chat: Chat
  /** Whether long text is shown in full rather than collapsed. */
  readonly isWhole?: boolean
}

const parseBlocks = signal<(...all: Parameters<typeof parseMarkdown>) => Block[]>(parseMarkdown)

/**
 * Chooses the parser for a text. Until the library has loaded, lists and tables are shown as plain
 * text.
 */
function parserFor(text: string) {
  if (!mayHaveBlocks(text)) return parseMarkdown
  if (parseBlocks.value === parseMarkdown) {
    import('../../text/markdown-blocks.ts').then(
      loaded => {
        parseBlocks.value = loaded.parseBlocks
      },
      () => {}
    )
  }
  return parseBlocks.value
}

/**
 * Renders a message's text. Preact creates elements and text nodes, so HTML in the text has no
 * effect.
 */
export function MessageText({ text, mentions = [], mentionsAll, chat, isWhole }: MessageTextProps) {
  const emoji = text.length < 200 ? withEmoji(text) : text
  if (isOnlyEmoji(emoji)) return <span class="large-emoji">{emoji}</span>
  loadNames(mentions)
  const byName = mentionNames(mentions)
  // `@Ann Lee` mentions the handle `ann`. Match the full name, so `Lee` is not shown twice.
  for (const uid of mentions) if (!byName.has(nameOf(uid))) byName.set(nameOf(uid), uid)
  for (const name of mentionsAll ? namesOfAll : []) byName.set(name, '')
  const groups = /(?<![\w/&])#\p{L}/u.test(text) ? chat.groups.linkable() : []
  const parse = parserFor(text)
  const codes: string[] = []
  const nodesOf = (part: string) => {
    const context = { chat, byName, codes, codeCount: 0 }
    return blockNodes(parse(part, [...byName.keys()], groups), context)
  }
  const whole = nodesOf(text)
  if (isWhole || !isLong(text)) return whole
  return <LongText folded={nodesOf(foldedText(text))}>{whole}</LongText>
}

interface Context {
  readonly chat: Chat
  /** The uids of the mentioned users. The uid for `@all` is empty. */
  readonly byName: ReadonlyMap<string, string>
  /** The code blocks of the whole message, and the number of those rendered so far. */
  readonly codes: string[]
  codeCount: number
}

function blockNodes(blocks: readonly Block[], context: Context): ComponentChildren {
  return blocks.map(block => blockNode(block, context))
}

function blockNode(block: Block, context: Context): ComponentChildren {
  switch (block.kind) {
    case 'code': {
      const at = context.codeCount++
      context.codes[at] ??= block.text
      const whole = context.codes[at]
      const wholeText = whole.startsWith(block.text.slice(0, -3)) ? whole : block.text
      return <CodeBlock {...block} notices={context.chat.notices} wholeText={wholeText} />
    }
    case 'list': {
      const List = block.items[0]?.number === undefined ? 'ul' : 'ol'
      return (
        <List
          class={block.items.some(({ number = 0 }) => number > 99) ? 'long-numbers' : undefined}
        >
          {block.items.map(({ number, blocks }) => (
            <li value={number}>{blockNodes(blocks, context)}</li>
          ))}
        </List>
      )
    }
    case 'table':
      return tableNode(block, context)
    case 'quote':
      return <blockquote>{blockNodes(block.blocks, context)}</blockquote>
    case 'heading':
      // Always use `h2`, so that the sender cannot control the page's heading structure.
      return <h2 data-level={block.level}>{spanNodes(block.spans, context)}</h2>
    case 'rule':
      return <hr />
    default:
      return <p>{spanNodes(block.spans, context)}</p>
  }
}

function tableNode({ rows, aligns }: Extract<Block, { kind: 'table' }>, context: Context) {
  const [head, ...body] = rows.map((cells, row) => (
    <tr>
      {cells.map((spans, column) => {
        const Cell = row === 0 && spans.length > 0 ? 'th' : 'td'
        return <Cell style={{ textAlign: aligns[column] }}>{spanNodes(spans, context)}</Cell>
      })}
    </tr>
  ))
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls a wide table.
    <div class="table" tabIndex={0}>
      <table>
        <thead>{head}</thead>
        <tbody>{body}</tbody>
      </table>
    </div>
  )
}

/** Joins adjacent text spans, since the parser splits at delimiters even inside emoji names. */
function joined(spans: readonly Span[]): Span[] {
  const all: Span[] = []
  for (const span of spans) {
    const isMore = typeof span === 'string' && typeof all.at(-1) === 'string'
    all.push(isMore ? `${all.pop()}${span}` : span)
  }
  return all
}

function spanNodes(spans: readonly Span[], context: Context): ComponentChildren {
  return joined(spans).map(span => {
    if (typeof span === 'string') return withEmoji(span)
    if (span.kind === 'code') return <code>{span.text}</code>
    if ('spans' in span) return <span.kind>{spanNodes(span.spans, context)}</span.kind>
    if (span.kind === 'link') {
      const place = placeOfLink(span.href)
      const target = place
        ? { href: addressOf(place) }
        : { href: span.href, target: '_blank', rel: 'noopener noreferrer' }
      // Show the host, because the sender chose the link text and could make it look like another
      // site.
      return (
        <a dir="ltr" {...target}>
          {span.text}
          {span.host && <bdi class="host"> ({span.host})</bdi>}
        </a>
      )
    }
    if (span.kind === 'group') {
      return (
        <a class="mention" href={addressOf({ kind: 'group', name: span.name })}>
          <bdi>{span.text}</bdi>
        </a>
      )
    }
    const uid = context.byName.get(span.name)!
    if (!uid) return <bdi class="mention me">@{span.name}</bdi>
    return (
      <button
        type="button"
        class={uid === context.chat.uid ? 'mention me' : 'mention'}
        title={handleOf(uid)}
        tabIndex={-1}
        onClick={() => showProfile(uid)}
      >
        <bdi>@{nameOf(uid) || span.name}</bdi>
      </button>
    )
  })
}
