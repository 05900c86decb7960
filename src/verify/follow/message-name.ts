import type { HistoryLine } from '../check/history.ts'

/** A message of a session. At least one of `label` and `msgid` is known. */
export interface MessageName {
  readonly session: string
  /** See `MessageHop.label`. */
  readonly label?: string | undefined
  readonly msgid?: number | undefined
}

/** The fields of history lines that identify messages. */
export interface MessageValue {
  readonly session?: string
  readonly clientMsgId?: number
  /** The label of the message, in a line about the user's program. */
  readonly label?: string
  readonly msgid?: number
  readonly entry?: { readonly msgid: number }
}

export const messageValueOf = ({ value }: HistoryLine): MessageValue => value ?? {}

export const sessionOf = (line: HistoryLine): string | null =>
  messageValueOf(line).session ?? line.key

export function labelOf(line: HistoryLine): string | undefined {
  const { label, clientMsgId } = messageValueOf(line)
  return label ?? clientMsgId?.toString()
}

/**
 * The message that each text refers to, or undefined if it is not in the history. A text is a label
 * such as `17` or `m17`, `SESSION#MSGID`, or the description of a violation.
 */
export function messagesIn(
  texts: readonly string[],
  history: Iterable<HistoryLine>
): (MessageName | undefined)[] {
  const labels = texts.map(labelIn)
  const sessionsByLabel = new Map<string, string>()
  const sessions = new Set<string>()
  for (const line of history) {
    const session = sessionOf(line)
    if (session === null || !/^(p2p|group)\//.test(session)) continue
    sessions.add(session)
    const label = labelOf(line)
    if (label !== undefined && labels.includes(label) && !sessionsByLabel.has(label)) {
      sessionsByLabel.set(label, session)
    }
  }
  // User names may contain spaces, so only the known sessions show where a name ends.
  const longestFirst = [...sessions].sort((a, b) => b.length - a.length)
  return texts.map((text, i) => {
    const label = labels[i]
    const named = longestFirst.find(session => text.includes(session))
    const session = named ?? sessionsByLabel.get(label ?? '')
    const msgid = named === undefined ? undefined : msgidIn(text.replace(named, ''))
    if (session === undefined || (label === undefined && msgid === undefined)) return undefined
    return { session, label, msgid }
  })
}

function labelIn(text: string): string | undefined {
  const alone = /^(m?\d+)(?:$| from )/.exec(text)
  const inText = /\bmessage (\d+) of "|^"(?:sent|received|failed) (m\d+)/.exec(text)
  return alone?.[1] ?? inText?.[1] ?? inText?.[2]
}

function msgidIn(text: string): number | undefined {
  const found = /(?:^#|\b(?:msgids?|lacks|received|got|message) )(\d+)\b(?! of ")/.exec(text)
  if (found !== null) return Number(found[1])
  // A device that has N messages is waiting for message N + 1.
  const held = /\bhas (\d+) of \d+ messages/.exec(text)
  return held === null ? undefined : Number(held[1]) + 1
}
