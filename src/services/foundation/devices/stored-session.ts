import { randomBytes, randomInt } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { RingsetError } from '@ringset/base'
import { eraMessages } from '@ringset/protocol'
import {
  type Cursor,
  type LogPosition,
  prices,
  type RecordChange,
  recordLimits
} from '@ringset/protocol/packets'
import {
  type MqttSubscription,
  type SessionValue,
  storedSessionRecords,
  type ValueOfCollection
} from '@ringset/protocol/records'
import type { ConnectedCluster } from '@ringset/sdk/internal/client'
import { currentWork } from '../budgets/call-work.ts'
import type { Collection, Item } from '../records/collection.ts'
import type { Records } from '../records/records.ts'

/** The id prefix of `Sync` devices. All others are MQTT clients. */
export const httpPrefix = 'http:'
/**
 * A stored session expires after this long without a connection.
 * @limit MQTT: seconds for which a session lasts without a connection → the session is deleted
 */
export const sessionSecondsMax = 30 * 86_400
/**
 * The maximum number of stored sessions of one user, for each protocol.
 * @limit Server API: stored devices per user → the least recently used device gets `reset`
 * @limit MQTT: persistent sessions per user → `TOO_MANY_MQTT_SESSIONS`
 */
const sessionsMax = 100
/**
 * Cursors are packed into records of about this size. Changing a cursor rewrites its whole record.
 */
const chunkBytes = 1024
/**
 * A connected session renews its expiry after a tenth of its lifetime, but not more often than
 * this.
 */
const renewMs = 600_000

const randomId = (): number => randomInt(1, 2 ** 48)

interface Opening {
  readonly cleanStart: boolean
  readonly sessionSeconds: number
  /** Identifies one run of an HTTP client. */
  readonly poller?: string | undefined
}

/** Throws DEVICE_REPLACED if a newer client has polled under the same device name. */
export function checkPoller({ pollers = [] }: SessionHistory, poller: string | undefined): void {
  if (poller === undefined || !pollers.slice(0, -1).includes(poller)) return
  throw new RingsetError('DEVICE_REPLACED', 'another client connected with the same device name')
}

/** The stored sessions of all users, by uid and device. */
export class SessionStore {
  readonly records: Records
  readonly sessions: Collection<SessionValue>
  readonly chunks: Collection<ValueOfCollection<typeof storedSessionRecords.cursors>>
  readonly wallMs: () => number
  /** Completion of the latest `keepLimit` call, by uid. */
  readonly #counting = new Map<string, Promise<void>>()

  constructor(records: Records, wallMs: () => number) {
    this.records = records
    this.wallMs = wallMs
    this.sessions = records.collection(storedSessionRecords.session)
    this.chunks = records.collection(storedSessionRecords.cursors)
  }

  /** Registers the task that deletes the cursors of expired sessions. Called on entry points. */
  handleExpiry(): void {
    this.records.onDue(this.sessions, session => this.#deleteCursors(session))
  }

  /**
   * Takes over a device's stored session, or replaces it with a new session. Returns undefined if
   * there is nothing to resume and the client wants no stored session. Rejects with record store
   * errors, and the errors of `checkPoller`.
   */
  async open(
    uid: string,
    deviceId: string,
    { cleanStart, sessionSeconds, poller }: Opening
  ): Promise<StoredSession | undefined> {
    const found = await this.sessions.get(uid, deviceId)
    const place = { uid, deviceId, seconds: sessionSeconds }
    if (found && !cleanStart && found.value.expiresAtMs > this.wallMs()) {
      checkPoller(found.value, poller)
      const session = new StoredSession(this, place, found)
      await session.resume()
      return session
    }
    if (found) await this.#discard(found)
    if (sessionSeconds === 0) return undefined
    return new StoredSession(this, place, undefined)
  }

  /**
   * Enforces the session limit after a new session's first write. Counting before the write would
   * miss the sessions that other connections are creating. Rejects with TOO_MANY_MQTT_SESSIONS and
   * record store errors.
   */
  keepLimit(uid: string, deviceId: string): Promise<void> {
    // Serialize the calls, which would otherwise all discard the same sessions.
    const kept = (this.#counting.get(uid) ?? Promise.resolve()).then(() =>
      this.#discardExcess(uid, deviceId)
    )
    const done = kept
      .catch(() => {})
      .then(() => {
        if (this.#counting.get(uid) === done) this.#counting.delete(uid)
      })
    this.#counting.set(uid, done)
    return kept
  }

  async #discardExcess(uid: string, deviceId: string): Promise<void> {
    const isHttp = deviceId.startsWith(httpPrefix)
    const all: Item<SessionValue>[] = []
    for await (const item of this.sessions.all(uid, isHttp ? httpPrefix : 'mqtt')) all.push(item)
    if (all.length <= sessionsMax) return
    if (!isHttp) {
      const own = all.find(({ key }) => key === deviceId)
      if (own) await this.#discard(own)
      throw new RingsetError('TOO_MANY_MQTT_SESSIONS')
    }
    // Evict the sessions that expire first. An HTTP client cannot delete its own session, but it is
    // notified if the session is lost.
    all.sort((a, b) => b.value.expiresAtMs - a.value.expiresAtMs)
    for (const session of all.slice(sessionsMax)) await this.#discard(session)
  }

  /**
   * Marks the session as expired first, so that a crash leaves neither orphaned cursors nor a
   * partial session.
   */
  async #discard(session: Item<SessionValue>): Promise<void> {
    const { owner, key, value } = session
    const ended = { ...value, writer: 0, expiresAtMs: 0 }
    const version = randomId()
    const change = this.sessions.putting(key, ended, { dueAtMs: this.wallMs() + renewMs })
    await this.records.write(owner, [change], version)
    await this.#deleteCursors(session)
    await this.sessions.delete(owner, key, version)
  }

  async #deleteCursors({ owner, value }: Item<SessionValue>): Promise<void> {
    const page = { prefix: `${value.id}/`, limit: recordLimits.changes }
    for (;;) {
      const { items } = await this.chunks.list(owner, page)
      if (items.length === 0) return
      const deletions = items.map(({ key }) => this.chunks.deleting(key))
      await this.records.write(owner, deletions)
    }
  }
}

interface Chunk {
  readonly key: string
  readonly cursors: Map<string, number>
  sizeBytes: number
}

/**
 * The session fields that identify the cluster history and the client program to which the cursors
 * belong.
 */
type SessionHistory = Pick<
  SessionValue,
  'clusterId' | 'revision' | 'skipToMs' | 'startMs' | 'pollers'
>

/** A persistent session, held by one connection. */
export class StoredSession {
  readonly isResumed: boolean
  /** How long the session lives after a disconnect. */
  seconds: number
  /**
   * The log position up to which the client has acknowledged all messages. It saves a large account
   * from comparing all its conversations on resuming. Changing it does not cause a save.
   */
  position: LogPosition | undefined
  #settledStart: { readonly startMs: number } | undefined
  readonly #store: SessionStore
  readonly #uid: string
  readonly #deviceId: string
  #value: SessionValue
  #version: number
  readonly #chunks: Chunk[] = []
  readonly #chunkOf = new Map<string, Chunk>()
  readonly #changed = new Set<Chunk>()
  #renewAtMs = 0
  /** Whether the session has been checked against the limit of its user. */
  #isCounted: boolean
  #saving: Promise<unknown> = Promise.resolve()

  constructor(
    store: SessionStore,
    { uid, deviceId, seconds }: { uid: string; deviceId: string; seconds: number },
    found: Item<SessionValue> | undefined
  ) {
    this.#store = store
    this.#uid = uid
    this.#deviceId = deviceId
    this.seconds = seconds
    this.isResumed = found !== undefined
    this.#isCounted = this.isResumed
    const secret = deviceId.startsWith(httpPrefix) ? randomBytes(16).toString('base64') : undefined
    const blank = { id: randomId(), expiresAtMs: 0, subscriptions: [], secret }
    this.#value = { ...(found?.value ?? blank), writer: randomId() }
    this.#version = found?.version ?? 0
    this.position = found?.value.position
  }

  get subscriptions(): readonly MqttSubscription[] {
    return this.#value.subscriptions
  }

  /** The session's secret. Only `Sync` devices have one. */
  get secret(): string {
    return this.#value.secret!
  }

  /** The `startMs` of the device's PINGs. A new session asks for a start time with 0. */
  get startMs(): number | undefined {
    return this.#value.startMs ?? (this.isResumed ? undefined : 0)
  }

  /** Replaces the start time at the next save, because the user's set has settled it. */
  settleStart(startMs = 0): void {
    if (!this.#value.startMs || startMs <= this.#value.startMs) return
    this.#settledStart = { startMs }
    this.#renewAtMs = 0
  }

  get history(): SessionHistory {
    return this.#value
  }

  /**
   * Stages these fields for the next save, which stores them no later than any cursor. Must not be
   * called during a save.
   */
  setHistory(fields: SessionHistory): void {
    const value = { ...this.#value, ...fields }
    if (isDeepStrictEqual(value, this.#value)) return
    this.#value = value
    this.#renewAtMs = 0
  }

  /**
   * Whether the session was restored from a backup. Its client may then be ahead of its cursors.
   */
  isRestored({ clusterId, restoredEra }: ConnectedCluster): boolean {
    if (!this.isResumed) return false
    if (this.#value.clusterId !== undefined) return this.#value.clusterId !== clusterId
    // Versions before 2.1.0 store no cluster id, so use the cursors: only the restored cluster has
    // msgids in the restored era.
    return restoredEra > 0 && this.cursors.every(({ msgid }) => msgid < restoredEra * eraMessages)
  }

  cursorOf(session: string): number {
    return this.#chunkOf.get(session)?.cursors.get(session) ?? 0
  }

  get cursors(): Cursor[] {
    const all = this.#chunks.flatMap(({ cursors }) => [...cursors])
    return all.map(([session, msgid]) => ({ session, msgid }))
  }

  get needsSave(): boolean {
    return this.#changed.size > 0 || this.#store.wallMs() >= this.#renewAtMs
  }

  /**
   * Fences off the previous connection, whose final save may still land first, and reads the
   * cursors.
   */
  async resume(): Promise<void> {
    const { sessions, chunks } = this.#store
    while (!(await this.#tryWrite([], this.#expiryWhileConnected()))) {
      const found = await sessions.get(this.#uid, this.#deviceId)
      if (found?.value.id !== this.#value.id || found.value.expiresAtMs <= this.#store.wallMs()) {
        throw new RingsetError('OVERLOADED', 'the session has just ended')
      }
      this.#value = { ...found.value, writer: this.#value.writer }
      this.#version = found.version
      this.position = found.value.position
    }
    for await (const { key, value } of chunks.all(this.#uid, `${this.#value.id}/`)) {
      currentWork()?.debit(value.length * prices.resumedCursor)
      const sizeBytes = value.reduce((sum, [session]) => sum + cursorBytes(session), 0)
      const chunk = { key, cursors: new Map(value), sizeBytes }
      this.#chunks.push(chunk)
      for (const [session] of value) this.#chunkOf.set(session, chunk)
    }
  }

  /** Stages these cursors for the next save. */
  advance(cursors: readonly Cursor[]): void {
    for (const { session, msgid } of cursors) {
      if (msgid <= this.cursorOf(session)) continue
      const chunk = this.#chunkOf.get(session) ?? this.#place(session)
      chunk.cursors.set(session, msgid)
      this.#changed.add(chunk)
    }
  }

  /**
   * Saves run one at a time. Rejects with DEVICE_REPLACED if a newer connection has the session,
   * with TOO_MANY_MQTT_SESSIONS at the first save, and with record store errors; the next save then
   * stores the same changes.
   * @param isLast true if the connection has closed, which starts the session's expiry period.
   */
  save(subscriptions: MqttSubscription[], isLast = false): Promise<void> {
    const saved = this.#saving.then(() => this.#save(subscriptions, isLast))
    this.#saving = saved.catch(() => undefined)
    return saved
  }

  async #save(subscriptions: MqttSubscription[], isLast: boolean): Promise<void> {
    const { chunks, wallMs } = this.#store
    const changed = [...this.#changed]
    const position = this.#value.startMs ? this.position : undefined
    this.#changed.clear()
    try {
      const left = changed.map(({ key, cursors }) => chunks.putting(key, [...cursors]))
      while (left.length >= recordLimits.changes) {
        await this.#write(left.splice(0, recordLimits.changes - 1), this.#value.expiresAtMs)
      }
      this.#value = { ...this.#value, subscriptions, ...(position && { position }) }
      Object.assign(this.#value, this.#settledStart)
      this.#settledStart = undefined
      const endMs = wallMs() + this.seconds * 1_000
      await this.#write(left, isLast ? endMs : this.#expiryWhileConnected())
      if (!this.#isCounted) await this.#store.keepLimit(this.#uid, this.#deviceId)
      this.#isCounted = true
    } catch (error) {
      for (const chunk of changed) this.#changed.add(chunk)
      this.#renewAtMs = 0
      throw error
    }
  }

  /**
   * The expiry time to store while connected. It is late enough for the session to survive a
   * gateway crash at any time before the next renewal.
   */
  #expiryWhileConnected(): number {
    const lifetimeMs = this.seconds * 1_000
    this.#renewAtMs = this.#store.wallMs() + Math.max(renewMs, lifetimeMs / 10)
    return this.#renewAtMs + lifetimeMs
  }

  async #write(changes: RecordChange[], expiresAtMs: number): Promise<void> {
    while (!(await this.#tryWrite(changes, expiresAtMs))) {
      // Reread the record, because an earlier write with an unknown outcome may have changed its
      // version.
      const found = await this.#store.sessions.get(this.#uid, this.#deviceId)
      if (found?.value.writer !== this.#value.writer) throw new RingsetError('DEVICE_REPLACED')
      this.#version = found.version
    }
  }

  async #tryWrite(changes: RecordChange[], expiresAtMs: number): Promise<boolean> {
    const { records, sessions, wallMs } = this.#store
    const value = { ...this.#value, expiresAtMs }
    const options = { version: this.#version, dueAtMs: expiresAtMs || wallMs() + renewMs }
    const version = randomId()
    const all = [sessions.putting(this.#deviceId, value, options), ...changes]
    if (!(await records.write(this.#uid, all, version))) return false
    this.#value = value
    this.#version = version
    return true
  }

  #place(session: string): Chunk {
    let chunk = this.#chunks.at(-1)
    if (chunk === undefined || chunk.sizeBytes >= chunkBytes) {
      const number = `${this.#chunks.length}`.padStart(6, '0')
      chunk = { key: `${this.#value.id}/${number}`, cursors: new Map(), sizeBytes: 0 }
      this.#chunks.push(chunk)
    }
    chunk.sizeBytes += cursorBytes(session)
    this.#chunkOf.set(session, chunk)
    return chunk
  }
}

/** An upper bound on a cursor's JSON size. */
export function cursorBytes(session: string): number {
  return Buffer.byteLength(JSON.stringify([session, Number.MAX_SAFE_INTEGER])) + 1
}
