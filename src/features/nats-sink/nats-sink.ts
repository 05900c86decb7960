import {
  JetStreamApiError,
  type JetStreamClient,
  jetstream,
  jetstreamManager,
  type StreamInfo
} from '@nats-io/jetstream'
import { credsAuthenticator, type NatsConnection } from '@nats-io/transport-node'
import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import {
  addressOf,
  canReceive,
  eventTypes,
  readKeyFile,
  requestTypesOf,
  type SinkConfig
} from '@ringset/control/config'
import type { JournalEvent } from '@ringset/protocol/packets'
import { type Delivery, deliveryOf, type Sink, selected, testEvent } from '@ringset/services/events'
import { encodeEvent, type PublicEvent, passesType } from '@ringset/services/foundation'
import { connectToNats } from './nats-connection.ts'
import { streamFault, streamProblem } from './nats-stream.ts'

/** The deduplication window of a stream that the sink creates. */
const duplicateWindowMs = 600_000
/** The bytes reserved for a message's headers. */
const headerBytes = 512
/**
 * If the NATS message size limit is below this, even ordinary events are refused, so refused events
 * are not dead-lettered.
 */
const ordinaryEventBytes = 1_024
/** Error codes of JetStream. */
const natsCodes = { tooLarge: 10_054, otherStream: 10_060 } as const

interface Link {
  readonly connection: NatsConnection
  readonly client: JetStreamClient
  /** The stream's state at connection time. */
  readonly stream: StreamInfo
}

/** Publishes each event to NATS JetStream, with its id as `Nats-Msg-Id`. */
export class NatsSink implements Sink {
  readonly #config: SinkConfig
  #link: Promise<Link> | undefined

  constructor(config: SinkConfig) {
    this.#config = config
  }

  /**
   * A stream may refuse one message and store the next. So an event is published only after the
   * previous event for the same conversation or user has been acknowledged.
   */
  async deliver(events: readonly JournalEvent[]): Promise<Delivery> {
    const chosen = selected(this.#config, events)
    const chains = new Map<string, PublicEvent[]>()
    for (const event of chosen) {
      const key = event.data.uid ?? event.data.conversation ?? ''
      getOrInsert(chains, key, () => []).push(event)
    }
    const refusals = new Map<string, string>()
    if (chosen.length === 0) return deliveryOf(chosen, refusals)
    const publishAll = async (link: Link, chain: readonly PublicEvent[]): Promise<void> => {
      for (const event of chain) {
        const limit = await this.#offer(link, event)
        if (limit !== undefined) refusals.set(event.id, `larger than ${limit}`)
      }
    }
    await this.#use(link => Promise.all([...chains.values()].map(chain => publishAll(link, chain))))
    return deliveryOf(chosen, refusals)
  }

  async log(records: readonly PublicEvent[]): Promise<void> {
    await this.#use(link => Promise.all(records.map(record => this.#publish(link, record))))
  }

  async test(event: PublicEvent): Promise<string> {
    const { stream, seq } = await this.#use(link => this.#publish(link, event))
    return `stored in stream ${stream} as message ${seq}`
  }

  /**
   * Uses a separate connection, so that it sees the current stream without disturbing deliveries.
   */
  async check(eventBytes: number): Promise<void> {
    const { id: sink, stream: name, subject, types } = this.#config
    const subjects = [
      ...eventTypes.filter(type => passesType(types, type) && canReceive(this.#config, type)),
      ...requestTypesOf({ types })
    ].map(type => `${subject}.${type}`)
    const sizeBytes = eventBytes + headerBytes
    const { connection, client, stream } = await this.#connect()
    try {
      const problem = streamProblem(stream, subjects, sizeBytes)
      if (problem !== undefined) throw failure(`stream ${name} ${problem}`)
      if (connection.info!.max_payload < sizeBytes)
        throw failure(`the server needs a max_payload of ${sizeBytes} bytes`)
      // The only way to test permission for a subject is to publish to it. The stream refuses to
      // store these probes.
      const payload = JSON.stringify(testEvent({ sink }))
      const expect = { streamName: `not-${name}` }
      const probes = subjects.map(subject =>
        client.publish(subject, payload, { expect }).catch(error => {
          if (!hasCode(error, natsCodes.otherStream)) throw error
        })
      )
      await Promise.all(probes)
    } finally {
      await connection.close()
    }
  }

  async close(): Promise<void> {
    const link = this.#link
    this.#link = undefined
    await (await link?.catch(() => undefined))?.connection.close()
  }

  /**
   * Runs `work` on the connection, and closes it after a failure, so that nothing from that batch
   * is sent later.
   */
  async #use<T>(work: (link: Link) => Promise<T>): Promise<T> {
    this.#link ??= this.#connect()
    const link = this.#link
    try {
      return await work(await link)
    } catch (error) {
      if (this.#link === link) await this.close()
      throw error
    }
  }

  /** Publishes an event, or returns the name of the limit that even its compact form exceeds. */
  async #offer(link: Link, event: PublicEvent): Promise<string | undefined> {
    const limitBytes = (link.connection.info?.max_payload ?? Infinity) - headerBytes
    const isStored = (payload: string): Promise<boolean> =>
      this.#publish(link, event, payload).then(
        () => true,
        error => {
          if (hasCode(error, natsCodes.tooLarge)) return false
          throw error
        }
      )
    const payload = encodeEvent(event, limitBytes)
    const fits = Buffer.byteLength(payload) <= limitBytes
    if (fits && ((await isStored(payload)) || (await isStored(encodeEvent(event, 0)))))
      return undefined
    const limit = fits ? 'max_msg_size' : 'max_payload'
    if (Buffer.byteLength(payload) > ordinaryEventBytes) return limit
    throw failure(`${limit} in NATS is too low for ordinary events`)
  }

  #publish({ client }: Link, event: PublicEvent, payload = JSON.stringify(event)) {
    return client.publish(`${this.#config.subject}.${event.type}`, payload, { msgID: event.id })
  }

  async #connect(): Promise<Link> {
    const { secretFile, stream, subject, timeoutMs: timeout } = this.#config
    const urls = addressOf(this.#config)
      .split(',')
      .map(address => new URL(address.trim()))
    const [user, pass] = [urls[0]!.username, urls[0]!.password].map(decodeURIComponent)
    const connection = await connectToNats({
      servers: urls.map(url => url.host),
      name: 'ringset',
      reconnect: false,
      noAsyncTraces: true,
      timeout,
      ...(urls[0]!.protocol === 'tls:' && { tls: {} }),
      ...(user && (pass ? { user, pass } : { token: user })),
      ...(secretFile && {
        authenticator: credsAuthenticator(Buffer.from(`${readKeyFile(secretFile)}\n`))
      })
    })
    try {
      const { streams } = await jetstreamManager(connection, { timeout, checkAPI: false })
      const info = await streams.info(stream).catch(error => {
        if (error.name !== 'StreamNotFoundError') throw error
        const window = { duplicate_window: duplicateWindowMs * 1e6 }
        return streams.add({ name: stream, subjects: [`${subject}.>`], ...window })
      })
      const fault = streamFault(info)
      if (fault !== undefined) throw failure(`stream ${stream} ${fault}`)
      return { connection, client: jetstream(connection, { timeout }), stream: info }
    } catch (error) {
      await connection.close()
      throw error
    }
  }
}

const failure = (text: string): RingsetError => new RingsetError('SINK_FAILED', text)

const hasCode = (error: unknown, code: number): boolean =>
  error instanceof JetStreamApiError && error.code === code
