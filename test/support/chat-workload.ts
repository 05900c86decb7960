import { p2pSession } from '@ringset/protocol'
import type { Cursor, PayloadOf } from '@ringset/protocol/packets'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { Sent } from '@ringset/sdk/internal/client'
import type { ClientStore } from '../../src/sdk/client/store/store.ts'
import { type Device, Devices } from '../../src/verify/traffic/devices.ts'
import { HistoryRecorder } from '../../src/verify/traffic/history-recorder.ts'
import type { TestCluster } from './test-cluster.ts'

export interface WorkloadOptions {
  /** Timeout of a send, including retries. */
  readonly sendTimeoutMs?: number
  /** Where a device stores its cursors; default: nowhere. */
  store?(uid: string, deviceId: string): ClientStore | undefined
  /** The gateways to which a user connects first; default: all. */
  addresses?(uid: string): readonly string[]
}

/** When a send was acknowledged, and how long it took. */
export interface AckTime {
  readonly atMs: number
  readonly tookMs: number
  readonly home: string
}

/** Lets a test decide who sends which message, on the recorded devices of a drill. */
export class ChatWorkload {
  readonly history = new HistoryRecorder()
  readonly acks: AckTime[] = []
  readonly errors: string[] = []
  readonly #cluster: TestCluster
  readonly #options: WorkloadOptions
  readonly #devices: Devices
  readonly #deliveries = new Map<Device, number>()
  /** Session and msgid → the text that was received first. */
  readonly #texts = new Map<string, string>()
  #count = 0

  constructor(cluster: TestCluster, options: WorkloadOptions = {}) {
    this.#cluster = cluster
    this.#options = options
    this.#devices = new Devices({
      history: this.history,
      gateways: new Map(),
      start: {},
      token: uid => cluster.token(uid),
      createClient: settings => {
        const { uid, deviceId, store } = settings as unknown as Pick<
          Device,
          'uid' | 'deviceId' | 'store'
        >
        return cluster.client(uid, {
          deviceId,
          addresses: options.addresses?.(uid) ?? cluster.gateways(),
          store: options.store?.(uid, deviceId) ?? store
        })
      },
      mayHaveExpired: () => false,
      onReceived: (device, _, { session, msgid, text }) => {
        this.#deliveries.set(device, (this.#deliveries.get(device) ?? 0) + 1)
        if (!this.#texts.has(`${session} ${msgid}`)) this.#texts.set(`${session} ${msgid}`, text)
      }
    })
  }

  get acked(): number {
    return this.acks.length
  }

  get users(): string[] {
    return [...new Set(this.#devices.all.map(({ uid }) => uid))]
  }

  /** Connects one device of each user; call again for second devices. */
  async connect(uids: readonly string[], deviceId = 'd1'): Promise<void> {
    await Promise.all(uids.map(uid => this.#devices.add(uid, deviceId).client.connect()))
  }

  /**
   * Creates a new client, as after a restart of the application. `offline` runs while the device is
   * disconnected.
   */
  async restart(uid: string, deviceId: string, offline: () => Promise<void>): Promise<void> {
    const device = this.#device(uid, deviceId)
    await device.client.close()
    await offline()
    this.#devices.restart(device)
    await device.client.connect()
  }

  /**
   * Sends and records one message.
   * @param lane separates concurrent sends of a user.
   */
  async send(from: string, to: string, lane = 0): Promise<Sent> {
    const device = this.#device(from, 'd1')
    const session = p2pSession(from, to)
    const home = await this.#cluster.homeOf(from, to)
    const clientMsgId = ++this.#count
    this.#devices.declare(session)
    const timeoutMs = this.#options.sendTimeoutMs
    const startMs = performance.now()
    const request = { uid: from, deviceId: 'd1', clientMsgId }
    const sent = await this.history.operation(
      `${from}#${lane}`,
      'send',
      session,
      request,
      () => device.client.send({ session }, String(clientMsgId), { timeoutMs }),
      ({ msgid, duplicate }) => ({ msgid, duplicate })
    )
    const atMs = performance.now()
    this.acks.push({ atMs, tookMs: atMs - startMs, home })
    this.#devices.raise(session, sent.msgid)
    return sent
  }

  /**
   * Sends while `more` returns true. Each lane uses one pair and continues after an
   * acknowledgement, so that a slow one does not delay the others. Failed sends are added to
   * `errors`.
   */
  async run(
    pairs: readonly (readonly [string, string])[],
    lanes: number,
    more: () => boolean
  ): Promise<void> {
    const work = async (lane: number): Promise<void> => {
      const [from, to] = pairs[lane % pairs.length]!
      while (more()) {
        await this.send(from, to, lane).catch(error => {
          this.errors.push(`${from} to ${to}: ${error.code ?? error}`)
        })
      }
    }
    await Promise.all(Array.from({ length: lanes }, (_, lane) => work(lane)))
  }

  /** Sends exactly `count` messages. */
  runCount(pairs: readonly (readonly [string, string])[], count: number, lanes: number) {
    let left = count
    return this.run(pairs, lanes, () => left-- > 0)
  }

  /**
   * Appends a message of `uid` without the client library, from a device that receives no messages.
   */
  async append(
    process: string,
    [uid, other]: readonly [string, string],
    clientMsgId: number,
    append: (message: PayloadOf<'APPEND'>) => Promise<{ msgid: number; duplicate: boolean }>
  ): Promise<void> {
    const session = p2pSession(uid, other)
    this.#devices.declare(session)
    const body = Buffer.from(String(clientMsgId))
    const identity = { uid, deviceId: process, clientMsgId }
    const { msgid } = await this.history.operation(
      process,
      'send',
      session,
      identity,
      () => append({ session, ...identity, type: 0, body }),
      ({ msgid: at, duplicate }) => ({ msgid: at, duplicate })
    )
    this.#devices.raise(session, msgid)
  }

  /** Reads and records a session's latest msgid. */
  async latest(process: string, session: string, read: () => Promise<readonly Cursor[]>) {
    const answerOf = (cursors: readonly Cursor[]): unknown => ({ msgid: cursors[0]!.msgid })
    await this.history.operation(process, 'latest', session, null, read, answerOf)
  }

  /** Waits until every device has all acknowledged messages of its user's sessions. */
  async settled(withinMs = 30_000): Promise<void> {
    const missing = await this.#devices.settle(withinMs)
    if (missing.length > 0)
      throw new Error(`${missing.length} lack: ${missing.slice(0, 5).join('; ')}`)
  }

  /**
   * Reads every session from the sets of both users. Returns missing messages, and differences from
   * the received ones.
   */
  async differences(client: LogicClient): Promise<string[]> {
    const found: string[] = []
    for (const uid of this.users) {
      for (const session of this.#devices.sessionsOf(uid)) {
        const latest = this.latestOf(session)
        let from = 1
        while (from <= latest) {
          const { messages } = await client.history(uid, session, from, 1_000)
          for (const { msgid, body } of messages) {
            const known = this.#texts.get(`${session} ${msgid}`)
            if (msgid !== from) found.push(`${uid} ${session}: ${msgid} in place of ${from}`)
            if (known !== body.toString())
              found.push(`${uid} ${session} ${msgid}: ${known} ${body}`)
            from = msgid + 1
          }
          if (messages.length > 0) continue
          found.push(`${uid} ${session}: nothing from ${from} on, of ${latest}`)
          break
        }
      }
    }
    return found
  }

  sessions(): string[] {
    return [...new Set(this.users.flatMap(uid => this.#devices.sessionsOf(uid)))]
  }

  latestOf(session: string): number {
    return this.#devices.latestOf(session)
  }

  /** The address of the gateway to which the device is connected. */
  gatewayOf(uid: string, deviceId = 'd1'): string | undefined {
    return this.#device(uid, deviceId).client.gateway
  }

  /** How often the application of the device received a message. */
  deliveries(uid: string, deviceId = 'd1'): number {
    return this.#deliveries.get(this.#device(uid, deviceId)) ?? 0
  }

  /** The acknowledgements from a home set between two times (`performance.now`). */
  acksOf(home: string, fromMs: number, toMs: number): AckTime[] {
    return this.acks.filter(ack => ack.home === home && ack.atMs >= fromMs && ack.atMs <= toMs)
  }

  /** Messages per second and latencies, as text. */
  summary(): string {
    const took = this.acks.map(({ tookMs }) => tookMs).sort((a, b) => a - b)
    const at = (share: number): string =>
      (took[Math.floor(share * (took.length - 1))] ?? 0).toFixed()
    const seconds = ((this.acks.at(-1)?.atMs ?? 0) - (this.acks[0]?.atMs ?? 0)) / 1_000
    const rate = (took.length / seconds).toFixed()
    return `${took.length} acks, ${rate}/s, ms p50 ${at(0.5)}, p99 ${at(0.99)}, max ${at(1)}`
  }

  #device(uid: string, deviceId: string): Device {
    const found = this.#devices.of(uid).find(device => device.deviceId === deviceId)
    if (found === undefined) throw new Error(`${uid} has no device ${deviceId}`)
    return found
  }
}

/**
 * Pairs of users who write to each other, so that sessions span both halves of the list and also
 * stay within them.
 */
export function conversations(uids: readonly string[]): [string, string][] {
  return uids.flatMap((uid, i) =>
    [1, 2, 7].flatMap((step): [string, string][] => {
      const other = uids[(i + step) % uids.length]!
      return [
        [uid, other],
        [other, uid]
      ]
    })
  )
}
