/*
 * Finds the messages that a repair deletes, so that the operator can count and export them first.
 * These are the messages of abandoned replicas, and of those copies in other sets that conflict
 * with the chosen history. It predicts what the routers' `SessionRepair` will do.
 *
 * The rows of all sources are read side by side, in key order. Only the messages in which a source
 * differs from the chosen history are held in memory.
 */

import { writeFileSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { contains, copiesOf } from '@ringset/control/status'
import { differ, isBreak, lastBefore, parseSession } from '@ringset/protocol'
import { decodeBody } from '@ringset/protocol/content'
import { isContent, type Message, messageKinds } from '@ringset/protocol/packets'
import { readChunk } from '@ringset/raft/storage'
import { erasuresIn, messageIn, type SlotRowName, slotRowName } from '@ringset/router/rows'
import { inRepairOrder, ownersOf, slotOfKey } from '@ringset/routing-table'
import { close, download } from '#backup/cut.ts'
import { type Diagnosis, survivorsOf } from './diagnosis.ts'
import type { ResumePlan } from './resume-plan.ts'

/** A message of any kind that the repaired cluster will not have. */
export interface DroppedMessage {
  readonly session: string
  readonly message: Message
  /** False if any history has recalled or erased the message, or if the message has a timer. */
  readonly mayExport: boolean
}

/**
 * Whether the message has user-written content: a post or an edit, but not a reaction or group
 * change.
 */
export function hasText({ message }: DroppedMessage): boolean {
  return !isBreak(message) && (isContent(message) || message.header?.kind === messageKinds.edit)
}

type OnChosen = (set: string, message: Message) => void

/** One replica of a set. */
export interface Source {
  readonly set: string
  /** `serving` means that the replica's set needs no repair. */
  readonly fate: 'serving' | 'chosen' | 'abandoned'
  /** In key order. */
  readonly rows: AsyncIterable<readonly [string, Buffer]>
}

/**
 * Reads all histories of a cluster. Throws REPLICA_DOWN, BACKUP_INTERRUPTED.
 * @param onChosen see `compare`.
 */
export async function findDropped(
  control: ClusterControl,
  diagnosis: Diagnosis,
  onProgress: (text: string) => void = () => {},
  onChosen?: OnChosen
): Promise<DroppedMessage[]> {
  const { table, sample, resumed, retired, abandoned } = diagnosis
  const isCompared = ({ group, chosen }: ResumePlan): boolean =>
    !chosen!.raft.damaged &&
    table.sets.some(({ id, state }) => id === group.set && state !== 'lost')
  if (abandoned.length === 0 && ![...resumed, ...retired].some(isCompared)) return []
  const survivors = survivorsOf(diagnosis)
  const reports = sample.nodes.flatMap(({ status }) => status ?? [])
  let readBytes = 0
  async function* rowsOf(node: string, set: string) {
    const { calls } = control.node(node)
    const snapshot = { set, calls, ...(await calls.openSnapshot({ set, isLocal: true })) }
    try {
      const { signal } = new AbortController()
      for await (const chunk of download(snapshot, undefined, signal, () => {})) {
        readBytes += chunk.length
        onProgress(`comparing the histories: ${Math.round(readBytes / 1e6)} MB`)
        yield* readChunk(chunk)
      }
    } finally {
      await close([snapshot])
    }
  }
  const sources = inRepairOrder(table, id => survivors.has(id)).flatMap((set): Source[] => {
    const copies = copiesOf(reports, set)
      .filter(({ raft }) => survivors.has(set) || raft.membership !== 'removed')
      .sort((a, b) => b.raft.applied - a.raft.applied)
    if (copies.length === 0) {
      const text = `no replica of set ${set} is responding, and the repair needs its copies of conversations`
      throw new RingsetError('REPLICA_DOWN', text, { set })
    }
    const chosen = copies.find(({ node }) => node.nodeId === survivors.get(set))
    if (!chosen) return [{ set, fate: 'serving', rows: rowsOf(copies[0]!.node.nodeId, set) }]
    const intact = copies.filter(({ raft }) => !raft.damaged)
    return intact
      .filter(copy => copy === chosen || !intact.some(other => contains(other, copy)))
      .map(copy => {
        const fate = copy === chosen ? 'chosen' : 'abandoned'
        return { set, fate, rows: rowsOf(copy.node.nodeId, set) }
      })
  })
  for (const { set, node } of abandoned) {
    sources.push({ set, fate: 'abandoned', rows: rowsOf(node, set) })
  }
  const owners = ownersOf(table.runs)
  for (const { group, returningSlots } of resumed) {
    for (const slot of returningSlots) owners[slot] = group.set
  }
  const homeOf = (session: string) => owners[slotOfKey(parseSession(session).routingKey, table)]!
  return compare(sources, homeOf, onChosen)
}

/**
 * Compares each session of the sources with its home.
 * @param sources the replicas, in the order in which their copies may extend the home's timeline.
 * @param homeOf returns the set that will be a session's home.
 * @param onChosen called with each message of the chosen replicas.
 */
export async function compare(
  sources: readonly Source[],
  homeOf: (session: string) => string,
  onChosen?: OnChosen
): Promise<DroppedMessage[]> {
  const erasedUntilMs = new Map<string, number>()
  const dropped: DroppedMessage[] = []
  let current: SessionComparison | undefined
  for await (const { key, values } of sideBySide(sources)) {
    const name = slotRowName(key)
    if (name.kind !== 'timeline') {
      for (const { uid, untilMs } of erasuresOf(name, values, sources)) {
        erasedUntilMs.set(uid, Math.max(untilMs, erasedUntilMs.get(uid) ?? 0))
      }
      continue
    }
    const session = name.id.slice(0, name.id.lastIndexOf('/'))
    if (current?.session !== session) {
      for (const one of current?.dropped() ?? []) dropped.push(one)
      current = new SessionComparison(session, sources, homeOf(session))
    }
    // Copy the row. It is a view that would otherwise keep its whole chunk in memory.
    const messages = values.map(row => row && messageIn(Buffer.from(row)))
    current.add(messages)
    for (const [at, { set, fate }] of sources.entries()) {
      if (fate === 'chosen' && messages[at]) onChosen?.(set, messages[at])
    }
  }
  return [...dropped, ...(current?.dropped() ?? [])].map(one => {
    const isErased = one.message.atMs <= (erasedUntilMs.get(one.message.from) ?? -1)
    return isErased ? { ...one, mayExport: false } : one
  })
}

/**
 * Finds the erasures in the sources' rows for one key. A later message normally comes from a new
 * user with the same uid. But in a history that lacks the erasure, the erased user may have kept
 * writing.
 */
function erasuresOf(
  name: SlotRowName,
  rows: readonly (Buffer | undefined)[],
  sources: readonly Source[]
) {
  return rows.flatMap((row, at) => {
    if (row === undefined) return []
    const isInAllHistories = () =>
      sources.every(({ set }, other) => set !== sources[at]!.set || rows[other]?.equals(row))
    return erasuresIn(name, row).map(one =>
      isInAllHistories() ? one : { ...one, untilMs: Number.POSITIVE_INFINITY }
    )
  })
}

/** Merges the sources by key. Yields each key once, with every source's row for that key. */
async function* sideBySide(sources: readonly Source[]) {
  const readers = sources.map(({ rows }) => rows[Symbol.asyncIterator]())
  const next = async (at: number) => {
    const { done, value: row } = await readers[at]!.next()
    return done ? undefined : { key: Buffer.from(row[0]), value: row[1] }
  }
  try {
    const heads = await Promise.all(readers.map((_, at) => next(at)))
    for (;;) {
      const [key] = heads.flatMap(head => (head ? [head.key] : [])).sort(Buffer.compare)
      if (key === undefined) return
      const values = heads.map(head => (head?.key.equals(key) ? head.value : undefined))
      yield { key: key.toString(), values }
      for (const [at, value] of values.entries()) if (value) heads[at] = await next(at)
    }
  } finally {
    await Promise.allSettled(readers.map(reader => reader.return?.()))
  }
}

/** Identifies a message among all histories of its session, even after a recall. */
const identityOf = ({ msgid, atMs }: Message): string => `${msgid}/${atMs}`

/** Compares one session's timeline across all sources. */
export class SessionComparison {
  readonly session: string
  readonly #sources: readonly Omit<Source, 'rows'>[]
  /** The index of the home replica in `#sources`. */
  readonly #home: number
  #latest = 0
  /** For each source, its messages after the last message that it shares with the home. */
  readonly #suffixes: Message[][]
  /**
   * The messages whose content must not be exported. Each is stored by identity, and also by msgid
   * so that its edits can be matched.
   */
  readonly #withheld = new Set<string | number>()

  constructor(session: string, sources: readonly Omit<Source, 'rows'>[], homeSet: string) {
    this.session = session
    this.#sources = sources
    this.#home = sources.findIndex(({ set, fate }) => set === homeSet && fate !== 'abandoned')
    this.#suffixes = sources.map(() => [])
  }

  /** Consumes each source's message at the next msgid. */
  add(messages: readonly (Message | undefined)[]): void {
    const own = messages[this.#home]
    // Messages older than the home set's first message have expired, unless a break skips them.
    if (own !== undefined && this.#latest === 0) {
      const expiredTo = isBreak(own) ? lastBefore(own) : own.msgid
      for (const [at, all] of this.#suffixes.entries()) {
        const isAbandoned = this.#sources[at]!.fate === 'abandoned'
        this.#suffixes[at] = isAbandoned ? all.filter(({ msgid }) => msgid > expiredTo) : []
      }
    }
    this.#latest = own?.msgid ?? this.#latest
    for (const [at, message] of messages.entries()) {
      if (message === undefined) continue
      const { body, header, msgid } = message
      if (header?.kind === messageKinds.recall) this.#withheld.add(header.target)
      else if (body.length === 0 || header?.lifetimeMs) {
        this.#withheld.add(identityOf(message)).add(msgid)
      }
      if (own === undefined || differ(own, message)) this.#suffixes[at]!.push(message)
      else this.#suffixes[at]!.length = 0
    }
  }

  *dropped(): Generator<DroppedMessage> {
    const isHomeServing = this.#sources[this.#home]?.fate === 'serving'
    const seen = new Set((isHomeServing ? [] : this.#extension()).map(identityOf))
    for (const [at, { fate }] of this.#sources.entries()) {
      // If both are serving, the copy may simply have been read a moment after the home.
      if (isHomeServing && fate === 'serving') continue
      for (const message of this.#suffixes[at]!) {
        const identity = identityOf(message)
        const edited = message.header?.kind === messageKinds.edit ? message.header.target : 0
        if (seen.has(identity)) continue
        seen.add(identity)
        const mayExport = !this.#withheld.has(identity) && !this.#withheld.has(edited)
        yield { session: this.session, message, mayExport }
      }
    }
  }

  /** Returns the messages that other sets' copies add to the end of the home's timeline. */
  #extension(): readonly Message[] {
    let longest: readonly Message[] = []
    for (const [at, suffix] of this.#suffixes.entries()) {
      if (this.#sources[at]!.fate === 'abandoned' || suffix.length <= longest.length) continue
      const first = suffix[0]!
      const follows = (isBreak(first) ? lastBefore(first) : first.msgid - 1) >= this.#latest
      if (follows && longest.every((message, i) => !differ(message, suffix[i]!))) longest = suffix
    }
    return longest
  }
}

/** Writes the exportable messages as JSON Lines to a new file that only its owner can read. */
export function exportDropped(file: string, dropped: readonly DroppedMessage[]): void {
  const lines = dropped.flatMap(({ session, message, mayExport }) => {
    if (!mayExport) return []
    const { msgid, from, atMs, header, body } = message
    const { type, content } = decodeBody(message)
    const editOf = isContent(message) ? undefined : header!.target
    const facts = { session, msgid, from, at: new Date(atMs), editOf, type, text: content.text }
    const bodyBase64 = type === 'text' ? undefined : body.toString('base64')
    return [Buffer.from(`${JSON.stringify({ ...facts, bodyBase64 })}\n`)]
  })
  try {
    writeFileSync(file, Buffer.concat(lines), { flag: 'wx', mode: 0o600, flush: true })
  } catch (error) {
    const text = `no message was dropped, because the export failed (${(error as Error).message}): specify another file with --export`
    throw new RingsetError('USAGE', text, {}, error)
  }
}
