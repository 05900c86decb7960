import { counted } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import type { MessageHop } from '@ringset/protocol/server'
import { type HistoryLine, nemesis } from '../check/history.ts'
import { hopSteps, isOfMessage, storedAs } from './hop-steps.ts'
import type { Journey, Note, Recording, TimedStep } from './journey.ts'
import { labelOf, type MessageName, messagesIn, messageValueOf, sessionOf } from './message-name.ts'

/** The lines and requests of the sessions in question, and the events of the whole cluster. */
interface Excerpt {
  readonly lines: Map<string, HistoryLine[]>
  readonly faults: Note[]
  /** New leaders and tables, as the drill saw them. */
  readonly changes: Note[]
}

const stepsMax = 150
const notesMax = 40
/** How many earlier faults are shown, since they may still be in force. */
const earlierFaults = 3
const marginMs = 100
/** How long to keep showing notes after a message that never arrived. */
const unfinishedMs = 10_000

/**
 * Traces messages through a recording. It reads the recording a fixed number of times, and keeps
 * only what concerns their sessions.
 * @param texts references to messages; see `messagesIn`.
 * @returns a journey for each text, or undefined if the text refers to no recorded message.
 */
export function follow(recording: Recording, texts: readonly string[]): (Journey | undefined)[] {
  const names = messagesIn(texts, recording.history())
  const sessions = new Set(names.flatMap(name => name?.session ?? []))
  if (sessions.size === 0) return texts.map(() => undefined)
  const excerpt = excerptOf(recording, sessions)
  const hops = hopsOf(recording, sessions)
  const stories = names.map(name => name && storyOf(name, excerpt, hops, recording))
  const notes = stories.map((): Note[] => [])
  for (const note of [...excerpt.changes, ...notesIn(recording, stories, excerpt)]) {
    for (const [i, story] of stories.entries()) if (isDuring(note, story)) notes[i]!.push(note)
  }
  return stories.map((story, i) => story && journeyOf(story, excerpt.faults, notes[i]!, recording))
}

interface Story {
  readonly summary: string
  readonly steps: readonly TimedStep[]
  /** The period during which the message was in flight. Later devices may still receive it. */
  readonly fromMs: number
  readonly toMs: number
}

const isDuring = ({ atMs }: Note, story: Story | undefined): boolean =>
  story !== undefined && atMs >= story.fromMs && atMs <= story.toMs

/** Adds the faults among the notes to the excerpt. */
function* notesIn(
  recording: Recording,
  stories: readonly (Story | undefined)[],
  { faults }: Excerpt
): Generator<Note> {
  for (const note of recording.notes()) {
    if (note.who === nemesis) faults.push(note)
    else if (stories.some(story => isDuring(note, story))) yield note
  }
}

const timeOf = ({ time }: HistoryLine, { historyStartMs }: Recording): number =>
  historyStartMs + time / 1e6

function excerptOf(recording: Recording, sessions: ReadonlySet<string>): Excerpt {
  const excerpt: Excerpt = { lines: new Map(), faults: [], changes: [] }
  const highest = new Map<string, number>()
  for (const line of recording.history()) {
    const atMs = timeOf(line, recording)
    const session = sessionOf(line)
    const value = (line.value ?? {}) as Record<string, string | number | undefined>
    const { text, group = 'table', term, epoch, leader } = value
    if (line.process === nemesis)
      excerpt.faults.push({ atMs, who: nemesis, text: String(text ?? line.f) })
    else if (session !== null && sessions.has(session)) {
      getOrInsert(excerpt.lines, session, () => []).push(line)
    } else if (line.f === 'leader' || line.f === 'epoch') {
      const number = Number(term ?? epoch)
      if (number <= (highest.get(`${group}`) ?? 0)) continue
      highest.set(`${group}`, number)
      const news =
        line.f === 'epoch'
          ? `the table has epoch ${epoch}`
          : `${group}/${leader} leads in term ${term}`
      excerpt.changes.push({ atMs, who: 'drill', text: `sees that ${news}` })
    }
  }
  return excerpt
}

/**
 * The hops of the sessions and their responses, by time. A response may be in another node's file.
 */
function hopsOf(recording: Recording, sessions: ReadonlySet<string>): MessageHop[] {
  const hops: MessageHop[] = []
  for (const hop of recording.hops()) if (sessions.has(hop.session ?? '')) hops.push(hop)
  const ids = new Set(hops.map(({ id }) => id))
  for (const hop of recording.hops()) {
    if (hop.session === undefined && (hop.kind === 'CHANNEL_OK' || ids.has(hop.id))) hops.push(hop)
  }
  return hops.sort((a, b) => a.atMs - b.atMs)
}

function storyOf(
  given: MessageName,
  excerpt: Excerpt,
  hops: readonly MessageHop[],
  recording: Recording
): Story | undefined {
  const lines = withLabels(excerpt.lines.get(given.session) ?? [])
  const label =
    given.label ?? lines.find(({ msgid, label }) => label && msgid === given.msgid)?.label
  const msgid = given.msgid ?? lines.find(one => one.label === label && one.msgid)?.msgid
  const name = { session: given.session, label, msgid }
  const own = lines.filter(line => isOfMessage(line, name))
  const ofClients = own.map(({ line, ...message }): TimedStep => {
    const from = line.process.replace(/#\d+$/, '')
    return { atMs: timeOf(line, recording), kind: 'client', from, text: clientText(line, message) }
  })
  const steps = [...ofClients, ...hopSteps(hops, name)].sort((a, b) => a.atMs - b.atMs)
  if (steps.length === 0) return undefined
  const acks = ofClients.filter((_, i) => own[i]!.stage === 'acknowledged')
  const receipts = ofClients.filter((_, i) => own[i]!.stage === 'received')
  const lastHopMs = steps.findLast(({ kind }) => kind !== 'client')?.atMs ?? 0
  const firstMs = steps[0]!.atMs
  const doneMs = [acks, receipts].map(([first]) => first?.atMs ?? firstMs + unfinishedMs)
  const devices = new Set(receipts.map(({ from }) => from)).size
  const repeated = receipts.length > devices ? `, ${receipts.length} times in all` : ''
  const subject = label === undefined ? `Msgid ${msgid}` : `Message ${label}`
  // A message that was stored twice has several msgids, and only some are acknowledged.
  const ackedMsgid = own.find(({ stage }) => stage === 'acknowledged')?.msgid
  const ofLabel = label === undefined ? [] : own.filter(line => line.label === label)
  const msgids = new Set([...ofLabel.flatMap(line => line.msgid ?? []), ...storedAs(hops, name)])
  const copies = [...msgids].sort((a, b) => a - b).join(', ')
  const stored = msgids.size > 1 ? `was stored ${msgids.size} times, as msgids ${copies}, ` : ''
  const result =
    acks[0] === undefined
      ? `${stored}was not acknowledged`
      : `${stored}was acknowledged as msgid ${ackedMsgid} after ${Math.round(acks[0].atMs - firstMs)} ms`
  return {
    summary: `${subject} of ${name.session} ${result}, and was received by ${counted(devices, 'device')}${repeated}.`,
    steps,
    fromMs: firstMs - marginMs,
    toMs: Math.max(...doneMs, lastHopMs) + marginMs
  }
}

interface MessageLine extends MessageName {
  readonly line: HistoryLine
  readonly stage: 'sent' | 'acknowledged' | 'failed' | 'received'
}

/** The lines about messages. The end of a `send` gets the label of its invocation. */
function withLabels(lines: readonly HistoryLine[]): MessageLine[] {
  const invoked = new Map<string, string | undefined>()
  return lines.flatMap((line): MessageLine[] => {
    const { f, type, process } = line
    const { msgid, entry } = messageValueOf(line)
    const message = { line, session: sessionOf(line)!, msgid: entry?.msgid ?? msgid }
    if (f === 'send' && type === 'invoke') invoked.set(process, labelOf(line))
    const label = f === 'send' ? invoked.get(process) : labelOf(line)
    if (['receive', 'program.receive', 'group.message'].includes(f)) {
      return [{ ...message, label, stage: 'received' }]
    }
    if (!['send', 'program.send', 'group.result'].includes(f)) return []
    const stage = type === 'invoke' ? 'sent' : type === 'ok' ? 'acknowledged' : 'failed'
    return [{ ...message, label, stage }]
  })
}

function clientText(line: HistoryLine, { stage, label, msgid }: Omit<MessageLine, 'line'>): string {
  const what = label === undefined ? 'the message' : `message ${label}`
  if (stage === 'sent') return `sends ${what}`
  if (stage === 'received') return `receives ${what} as msgid ${msgid}`
  if (stage === 'acknowledged') return `gets the acknowledgement of ${what}: msgid ${msgid}`
  const outcome = line.type === 'fail' ? 'it had no effect' : 'the outcome is unknown'
  return `ends the send with ${line.error ?? 'an error'}; ${outcome}`
}

function journeyOf(
  story: Story,
  allFaults: readonly Note[],
  notes: readonly Note[],
  { startMs }: Recording
): Journey {
  const faults = [
    ...allFaults.filter(({ atMs }) => atMs < story.fromMs).slice(-earlierFaults),
    ...allFaults.filter(fault => isDuring(fault, story))
  ]
  const context = [faults, notes.toSorted((a, b) => a.atMs - b.atMs)].flatMap(list =>
    list.slice(0, notesMax).map(({ atMs, who, text }): TimedStep => {
      return { atMs, kind: who === nemesis ? 'fault' : 'log', from: who, text }
    })
  )
  // Keep the first and last steps, which show how a problem began and how it ended.
  const own = story.steps.filter((_, i, all) => i < stepsMax / 2 || i >= all.length - stepsMax / 2)
  const steps = [...own, ...context]
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ atMs, ...step }) => ({ at: Math.round((atMs - startMs) * 10) / 10_000, ...step }))
  const omitted = story.steps.length + faults.length + notes.length - steps.length
  return { summary: story.summary, steps, omitted }
}
