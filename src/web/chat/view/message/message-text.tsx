import type { ComponentChildren } from 'preact'
import type { MessageItem } from 'ringset/client'
import { t } from '../../language/language.ts'
import { filesText } from '../../model/files/file-kind.ts'
import {
  handleOf,
  labelOf,
  loadNames,
  mentionNames,
  nameOf,
  namesOfAll
} from '../../model/people/names.ts'
import { callText } from '../../text/call-text.ts'
import {
  type Block,
  foldedText,
  isLong,
  isOnlyEmoji,
  parseMarkdown,
  plainText,
  type Span
} from '../../text/markdown.ts'
import { LongText } from './long-text.tsx'

type Shown = Pick<MessageItem, 'type' | 'text' | 'from' | 'recalled' | 'recalledBy' | 'content'>

/** Why the page shows no text for a message. Undefined if it shows the text. */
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

/** The beginning of a message in one line. */
export function previewOf(message: Shown): string {
  const { files = [] } = message.content
  const parts = [files.length > 0 && filesText(files), plainText(message.text)]
  return placeholderOf(message) ?? callText(message) ?? parts.filter(Boolean).join(' · ')
}

interface MessageTextProps {
  readonly text: string
  readonly mentions: readonly string[] | undefined
  readonly mentionsAll?: boolean
  /** The user of the page. */
  readonly uid: string
  /** A long text is not folded. */
  readonly isWhole?: boolean
}

/** Preact creates elements and text nodes, so HTML in the text has no effect. */
export function MessageText({ text, mentions = [], mentionsAll, uid, isWhole }: MessageTextProps) {
  if (isOnlyEmoji(text)) return <span class="large-emoji">{text}</span>
  loadNames(mentions)
  const users = { own: uid, byName: mentionNames(mentions) }
  for (const name of mentionsAll ? namesOfAll : [])
    if (!users.byName.has(name)) users.byName.set(name, '')
  const nodesOf = (text: string) =>
    parseMarkdown(text, [...users.byName.keys()]).map(block => blockNode(block, users))
  if (isWhole || !isLong(text)) return nodesOf(text)
  return <LongText folded={nodesOf(foldedText(text))}>{nodesOf(text)}</LongText>
}

/** The uids of the user of the page, and of the mentioned users. That of `@all` is empty. */
interface Users {
  readonly own: string
  readonly byName: ReadonlyMap<string, string>
}

function blockNode(block: Block, users: Users): ComponentChildren {
  if (block.kind === 'code') {
    return (
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls long lines.
      <pre dir="ltr" tabIndex={0}>
        <code>{block.text}</code>
      </pre>
    )
  }
  if (block.kind === 'list') {
    const items = block.items.map(spans => <li>{spanNodes(spans, users)}</li>)
    return block.start === undefined ? <ul>{items}</ul> : <ol start={block.start}>{items}</ol>
  }
  const nodes = spanNodes(block.spans, users)
  return block.kind === 'quote' ? <blockquote>{nodes}</blockquote> : <p>{nodes}</p>
}

function spanNodes(spans: readonly Span[], users: Users): ComponentChildren {
  return spans.map(span => {
    if (typeof span === 'string') return span
    if (span.kind === 'code') return <code>{span.text}</code>
    if (span.kind === 'mention') {
      const uid = users.byName.get(span.name)!
      return (
        <bdi class={!uid || uid === users.own ? 'mention me' : 'mention'} title={handleOf(uid)}>
          @{nameOf(uid) || span.name}
        </bdi>
      )
    }
    if (span.kind !== 'link') return <span.kind>{spanNodes(span.spans, users)}</span.kind>
    // The host follows a text that the sender has chosen, which could name another site.
    return (
      <a href={span.href} dir="ltr" target="_blank" rel="noopener noreferrer">
        {span.text}
        {span.host && <bdi class="host"> ({span.host})</bdi>}
      </a>
    )
  })
}
