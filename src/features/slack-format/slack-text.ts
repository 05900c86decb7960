import type { EmojiOf } from './emoji.ts'
import { colorEmoji } from './slack-color.ts'

// Converts Slack messages to the chat page's Markdown. Any JSON value is a valid input, and the
// running time is linear in its size. https://docs.slack.dev/messaging/formatting-message-text

export interface SlackNames {
  readonly emoji: EmojiOf
  /** Look up a user's handle or a channel's name by id. */
  user?(id: string): string | undefined
  channel?(id: string): string | undefined
  /** Called with the type of each block or element that is left out. */
  onUnknown?(type: string): void
  /**
   * Called for each mention outside code, with `@` and a user id, or a keyword such as `!channel`.
   */
  onMention?(target: string): void
}

export type JsonFields = Readonly<Record<string, unknown>>

export const asFields = (value: unknown): JsonFields =>
  typeof value === 'object' && value !== null ? (value as JsonFields) : {}
export const asList = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [])
export const asText = (value: unknown): string =>
  typeof value === 'string' || typeof value === 'number' ? `${value}`.toWellFormed() : ''

const depthMax = 6
/** Matches URLs and references, but not code such as `<std::string>` or `<!doctype html>`. */
const markup =
  /<((?:(?:mailto|tel|sms|sip|callto):|[a-z][a-z\d+.-]{0,31}:\/\/|[@#][A-Z]|!(?:subteam|date)\^|!(?:here|channel|everyone)\b)[^<>\n]*)>/g
const isSlackId = (text: string): boolean => /^[BCDGUW](?=.*\d)[A-Z\d]{5,20}$/.test(text)
const entities: JsonFields = { '&amp;': '&', '&lt;': '<', '&gt;': '>' }
const unescaped = (text: string): string =>
  text.replace(/&(?:amp|lt|gt);/g, one => `${entities[one]}`)
const lines = (parts: readonly string[]): string =>
  parts
    .map(part => part.trimEnd())
    .filter(Boolean)
    .join('\n')
const fenced = (code: string): string => `\`\`\`\n${code.replace(/^\n|\n$/g, '')}\n\`\`\``

/** Applies a formatting marker. Markers must be adjacent to their text and cannot span lines. */
function styled(text: string, mark: string): string {
  return text
    .split('\n')
    .map(line =>
      line.trim() === '' ? line : line.replace(line.trim(), core => mark + core + mark)
    )
    .join('\n')
}

/** Code blocks, quotes and lists must start on a new line. */
function marked(text: string, mark: string | undefined): string {
  if (text === '' || mark === undefined) return text
  return mark + (/^\s*(?:```|>|[-*] |\d+\. )/.test(text) ? '\n' : ' ') + text
}

function dateOf(seconds: unknown): string {
  if (!/^\d{1,10}$/.test(asText(seconds))) return ''
  return `${new Date(Number(seconds) * 1_000).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}

function link(url: string, label = ''): string {
  if (label === '' || label === url) return url.replace(/^(?:mailto|tel):/, '')
  if (url === '' || url === `mailto:${label}` || url === `tel:${label}`) return label
  if (url.startsWith('tel:')) return /\d{3}/.test(label) ? label : `${label} (${url.slice(4)})`
  if (!/^https?:\/\//i.test(url) || label.length > 200) return `${label} (${url})`
  const address = url.replace(/[() ]/g, one => `%${one.charCodeAt(0).toString(16)}`)
  // A link's label cannot have brackets.
  return /[[\]\n]/.test(label) ? `${label} [↗](${address})` : `[${label}](${address})`
}

/** A message's text: its `blocks` or else its `text`, and then its `attachments`. */
export function slackMessageText(message: unknown, names: SlackNames): string {
  const { text, blocks, attachments, mrkdwn } = asFields(message)
  const converter = new Converter(names, asText(text))
  const main =
    converter.blocks(blocks) ||
    (mrkdwn === false ? converter.literal(asText(text)) : converter.mrkdwn(text))
  return [main, ...asList(attachments).map(one => converter.attachment(asFields(one)))]
    .filter(Boolean)
    .join('\n\n')
    .trim()
}

class Converter {
  readonly #names: SlackNames
  /**
   * Labels, keyed by reference. Blocks have only the ids, but the text of their message may have
   * the names.
   */
  readonly #labels = new Map<string, string>()

  constructor(names: SlackNames, text: string) {
    this.#names = names
    for (const [, target, label] of text.matchAll(/<([@#!][\w^]{1,48})\|([^<>\n]{1,100})>/g))
      this.#labels.set(target!, unescaped(label!))
  }

  mrkdwn(given: unknown): string {
    const parts = asText(given).split('```')
    if (parts.length % 2 === 0) parts.push(parts.splice(-2).join('```'))
    return lines(
      parts.map((part, i) =>
        i % 2 === 1 ? fenced(this.literal(part)) : this.#inline(i > 0 ? part.trimStart() : part)
      )
    )
  }

  attachment(one: JsonFields): string {
    const title = this.#plain(one.title)
    const fields = asList(one.fields)
      .map(asFields)
      .map(field =>
        [styled(this.#plain(field.title), '**'), this.mrkdwn(field.value)]
          .filter(Boolean)
          .join(': ')
      )
    const body = lines([
      link(asText(one.author_link), this.#plain(one.author_name)),
      title && styled(link(asText(one.title_link), title.trim()), '**'),
      this.mrkdwn(one.text),
      ...fields,
      this.blocks(one.blocks),
      asText(one.image_url),
      this.#all(one.actions, 1).filter(Boolean).join(' · ')
    ])
    return lines([
      this.mrkdwn(one.pretext),
      marked(body || this.mrkdwn(one.fallback), colorEmoji(asText(one.color))),
      this.mrkdwn(one.footer)
    ])
  }

  blocks(given: unknown): string {
    return lines(this.#all(given, 0))
  }

  #all(given: unknown, depth: number): string[] {
    if (depth > depthMax) return []
    return asList(given)
      .filter(Boolean)
      .map(one => this.#block(asFields(one), depth + 1))
  }

  #block(one: JsonFields, depth: number): string {
    const children = (): string[] => this.#all(one.elements, depth)
    switch (one.type) {
      case 'section':
        return lines(this.#all([one.text, ...asList(one.fields), one.accessory], depth))
      case 'header':
        return styled(this.#plain(one.text), '**')
      case 'table':
        return lines(asList(one.rows).map(row => this.#all(row, depth).join(' | ')))
      case 'divider':
        return '———'
      case 'context':
      case 'actions':
        return children().filter(Boolean).join(' · ')
      case 'rich_text':
        return lines(children())
      case 'rich_text_section':
        return children().join('')
      case 'rich_text_quote':
        // Flatten nested quotes, because the chat page supports only one level.
        return children()
          .join('')
          .replace(/^(?:> )?/gm, '> ')
      case 'rich_text_preformatted':
        return fenced(
          asList(one.elements)
            .map(asFields)
            .map(({ text, url }) => asText(text ?? url))
            .join('')
        )
      case 'rich_text_list': {
        const indent = '  '.repeat(Math.max(0, Math.min(Number(asText(one.indent)) || 0, 8)))
        const first = (Number(asText(one.offset)) || 0) + 1
        return lines(
          children().map(
            (item, i) => `${indent}${one.style === 'ordered' ? `${first + i}.` : '-'} ${item}`
          )
        )
      }
      default:
        return this.#element(one)
    }
  }

  #element(one: JsonFields): string {
    switch (one.type) {
      case 'mrkdwn':
        return this.mrkdwn(one.text)
      case 'plain_text':
      case 'raw_text':
      case 'markdown':
        return this.#plain(one.text)
      case 'image':
        return link(asText(one.image_url), this.#plain(one.title ?? one.alt_text))
      case 'text': {
        const { code, italic, bold, strike } = asFields(one.style)
        const marks = [code && '`', italic && '_', bold && '**', strike && '~~']
        return marks.map(asText).reduce(styled, asText(one.text))
      }
      case 'emoji':
        return this.#plain(
          `:${asText(one.name)}:${one.skin_tone ? `:skin-tone-${asText(one.skin_tone)}:` : ''}`
        )
      case 'user':
        return this.#mention(`@${asText(one.user_id)}`)
      case 'channel':
        return this.#reference(`#${asText(one.channel_id)}`)
      case 'broadcast':
        return this.#mention(`!${asText(one.range)}`)
      case 'usergroup':
        return this.#reference(`!subteam^${asText(one.usergroup_id)}`)
      case 'date':
        return asText(one.fallback) || dateOf(one.timestamp)
      case 'color':
        return asText(one.fallback ?? one.value)
      default:
        // Links, and buttons that open a link.
        if (one.url) return link(asText(one.url), this.#plain(one.text))
        this.#names.onUnknown?.(asText(one.type).slice(0, 32))
        return ''
    }
  }

  /** @param given a string or a text object. */
  #plain(given: unknown): string {
    const text = this.literal(asText(asFields(given).text ?? given))
    return text.replace(
      /(?<![a-z\d]):([\w+-]{1,64}(?:::skin-tone-\d)?):/gi,
      (all, name) => this.#names.emoji(name) ?? all
    )
  }

  /** Converts unformatted text, which can still contain Slack's markup. */
  literal(text: string): string {
    return text
      .split(markup)
      .map((part, i) => {
        if (i % 2 === 0) return unescaped(part)
        return /^[@#!]/.test(part) ? this.#reference(part) : unescaped(part.split('|').at(-1)!)
      })
      .join('')
  }

  /** Code, references and URLs are replaced with NUL placeholders while the rest is converted. */
  #inline(text: string): string {
    const kept: string[] = []
    const rest = text
      .replaceAll('\0', '')
      .replace(
        /`[^`\n]+`|<(?:[@#!]|[a-z][a-z\d+.-]{1,31}:)[^<>\n]*>|https?:\/\/[^\s<>*]+/g,
        found => {
          kept.push(found[0] === '<' ? this.#mention(found.slice(1, -1)) : this.literal(found))
          return '\0'
        }
      )
      .replace(/(?<![\w*])\*(?!\s)([^*\n]+)(?<!\s)\*(?![\w*])/g, '**$1**')
      .replace(/(?<![\w~])~(?!\s)([^~\n]+)(?<!\s)~(?![\w~])/g, '~~$1~~')
      .replace(/^(?:&gt;){1,3} ?/gm, '> ')
    let next = 0
    return this.#plain(rest).replaceAll('\0', () => kept[next++]!)
  }

  #mention(inner: string): string {
    const [target = ''] = unescaped(inner).split('|')
    if (/^(?:@.|!(?:here|channel|everyone)$)/.test(target)) this.#names.onMention?.(target)
    return this.#reference(inner)
  }

  #reference(inner: string): string {
    const [target = '', ...labels] = unescaped(inner).split('|')
    const label = labels.join('|') || (this.#labels.get(target) ?? '')
    const id = target.slice(1)
    const named = (unknown: string): string => label || (isSlackId(id) ? unknown : id)
    if (target[0] === '@') return `@${this.#names.user?.(id) ?? named('unknown-user')}`
    if (target[0] === '#') return `#${this.#names.channel?.(id) ?? named('unknown-channel')}`
    if (target.startsWith('!subteam^')) return `@${label.replace(/^@/, '') || 'unknown-group'}`
    if (target.startsWith('!date^')) return label || dateOf(id.split('^')[1])
    if (target[0] === '!') return id.includes('^') && label ? label : `@${id}`
    return link(target, label)
  }
}

/** Truncates text at a character boundary and marks the truncation. */
export function cutToBytes(text: string, limitBytes: number): string {
  const bytes = Buffer.from(text)
  if (bytes.length <= limitBytes) return bytes.toString()
  const mark = ' […]'
  return (
    new TextDecoder().decode(bytes.subarray(0, limitBytes - Buffer.byteLength(mark)), {
      stream: true
    }) + mark
  )
}
