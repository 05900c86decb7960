import type { Random } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import { LogicClient } from '@ringset/sdk/internal/backend'
import { contentOf } from './api-values.ts'
import type { Devices } from './devices.ts'
import { closeAll } from './driver.ts'
import type { MessageBodies } from './message-bodies.ts'
import type { RecordedOperations } from './recorded-operations.ts'
import type { RecordedReads } from './recorded-reads.ts'
import type { OnName } from './workload-options.ts'

interface BackendsOptions {
  readonly addresses: readonly string[]
  readonly credential: string
  /** Prefix of the names of backends and sequences. */
  readonly prefix: string
  readonly random: Random
  readonly devices: Devices
  readonly bodies: MessageBodies
  readonly operations: RecordedOperations
  readonly reads: RecordedReads
  readonly onName: OnName
  readonly nextNumber: () => number
}

interface Backend {
  readonly name: string
  /** The session between this back end and the one user that it writes to. */
  readonly session: string
  readonly client: LogicClient
}

const deadlineMs = 10_000
const sequences = 4
/** The possible counts of sequence numbers for one request to reserve. */
const counts = [1, 1, 5, 100, 20_000]

/** Logic clients that append, read and request sequence numbers. */
export class Backends {
  readonly #options: BackendsOptions
  readonly #all: Backend[] = []

  constructor(options: BackendsOptions) {
    this.#options = options
  }

  /** Any of the clients, to read on behalf of a user. */
  get client(): LogicClient | undefined {
    return this.#all[0]?.client
  }

  add(uid: string): void {
    const { addresses, credential, prefix, devices } = this.#options
    const name = `${prefix}backend-${this.#all.length + 1}`
    this.#options.onName('user', name)
    const session = p2pSession(name, uid)
    devices.declare(session)
    const client = new LogicClient({ addresses, credential, name, deadlineMs })
    this.#all.push({ name, session, client })
  }

  async ready(): Promise<void> {
    await Promise.all(this.#all.map(({ client }) => client.ready()))
  }

  /** Runs a random operation of a random backend. */
  async operate(): Promise<void> {
    const { random, reads, devices } = this.#options
    const backend = this.#all[random.below(this.#all.length)]!
    const { name, session, client } = backend
    const kind = random.below(4)
    if (kind === 0) await this.#append(backend)
    else if (kind === 1) await reads.latest(client, name, session)
    else if (kind === 2) {
      await reads.byBackend(client, name, session, devices.latestOf(session) || 1)
    } else await this.#sequence(backend)
  }

  async close(): Promise<void> {
    await closeAll(this.#all.map(({ client }) => client))
  }

  async #append({ name, session, client }: Backend): Promise<void> {
    const { operations, bodies, devices, nextNumber } = this.#options
    const clientMsgId = nextNumber()
    const { type, body } = bodies.next(clientMsgId)
    const identity = { uid: name, deviceId: name, clientMsgId }
    const done = await operations.recorded(
      name,
      'send',
      session,
      { ...identity, ...contentOf({ type, body }) },
      () => client.append({ session, ...identity, type, body }),
      ({ msgid, duplicate }) => ({ msgid, duplicate })
    )
    if (done !== undefined) devices.raise(session, done.msgid)
  }

  async #sequence({ name, client }: Backend): Promise<void> {
    const { random, operations, prefix } = this.#options
    const sequence = `${prefix}sequence-${random.below(sequences)}`
    await operations.recorded(
      name,
      'sequence.next',
      sequence,
      null,
      () => client.sequence(sequence, counts[random.below(counts.length)]),
      ({ first, count }) => ({ first, count })
    )
  }
}
