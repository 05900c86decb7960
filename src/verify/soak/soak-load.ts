import { randomUUID } from 'node:crypto'
import { RingsetError, reasonOf } from '@ringset/base/errors.ts'
import { hostPort } from '@ringset/base/host-port.ts'
import { silentLog } from '@ringset/base/ports.ts'
import { rolesOf } from '@ringset/control/config/rules/rule.ts'
import { readSecrets } from '@ringset/control/config/secrets.ts'
import type { RunningCluster } from '@ringset/operations/launch/running-cluster.ts'
import { p2pSession } from '@ringset/protocol/session.ts'
import { LogicClient } from '@ringset/sdk/backend/backend.ts'
import { connect } from '@ringset/sdk/client'
import type { BasicClient } from '@ringset/sdk/client/api.ts'
import { Files } from '@ringset/sdk/client/files/files.ts'
import { closeAll, Driver, longLivedToken } from '#traffic/driver.ts'
import { visitByMqtt } from './mqtt-visit.ts'

/** How often an operation has succeeded, and how often it has failed with each error. */
export interface OperationCounts {
  succeeded: number
  readonly failed: Record<string, number>
}

/** The number of users of each kind: connected, visiting, MQTT and HTTP. It is prime. */
const population = 23
const groups = 4
const timeoutMs = 20_000
const text = 'a message of an ordinary length, as people write them to each other all day long'

const pick = <T>(items: readonly T[], turn: number): T => items[turn % items.length]!
const uidOf = (part: string, turn: number): string => `${part}-${turn % population}`

/** A steady mix of operations by a fixed population, spread over all nodes. */
export class SoakLoad {
  readonly counts: Record<string, OperationCounts> = {}
  readonly #cluster: RunningCluster
  readonly #secret: Buffer
  readonly #backend: LogicClient
  readonly #members: BasicClient[] = []
  /** Each HTTP user's sync position, by uid. */
  readonly #positions = new Map<string, string>()
  #driver: Driver | undefined

  /** Each operation's rate per second, and its function, which receives a call counter. */
  readonly #operations: Record<string, [number, (turn: number) => Promise<unknown>]> = {
    messages: [
      8,
      turn => this.#member(turn).send({ to: uidOf('member', turn + 1) }, text, { timeoutMs })
    ],
    groups: [2, turn => this.#writeToGroup(turn)],
    'sign-ins and rooms': [2, turn => this.#visit(turn)],
    files: [0.3, turn => this.#shareFile(turn)],
    sync: [2, turn => this.#sync(turn)],
    MQTT: [1, turn => this.#visitByMqtt(turn)],
    handlers: [3, turn => this.#member(turn).request('soak.echo', turn)],
    'scheduled messages': [0.3, turn => this.#schedule(turn)]
  }

  constructor(cluster: RunningCluster) {
    const { secret, credential } = readSecrets(cluster.dataDirectory)
    const addresses = cluster.config.nodes.map(({ host, peerPort }) => hostPort(host, peerPort))
    this.#cluster = cluster
    this.#secret = secret
    this.#backend = new LogicClient({ addresses, credential, log: silentLog })
  }

  /** Connects the members, and creates their groups. */
  async prepare(): Promise<void> {
    await this.#backend.serve({ 'soak.echo': ({ data }) => data })
    const [owner = '', ...members] = Array.from({ length: population }, (_, i) =>
      uidOf('member', i)
    )
    for (const [i, user] of [owner, ...members].entries()) {
      const client = await connect({ entry: this.#url('entry', i), user, log: silentLog })
      this.#members.push(client)
      client.on('message', () => {})
    }
    await this.#member(0).room('lobby').join()
    for (let i = 0; i < groups; i++)
      await this.#cluster.control.api.createGroup({ group: `group-${i}`, owner, members })
  }

  start(): void {
    this.#driver = new Driver()
    for (const [name, [perSecond, run]] of Object.entries(this.#operations)) {
      this.counts[name] ??= { succeeded: 0, failed: {} }
      const counts = this.counts[name]
      let turn = counts.succeeded
      this.#driver.pace(perSecond, async () => {
        try {
          await run(turn++)
          counts.succeeded++
        } catch (error) {
          const code = error instanceof RingsetError ? error.code : reasonOf(error)
          counts.failed[code] = (counts.failed[code] ?? 0) + 1
        }
      })
    }
  }

  /** Pauses the load, and resolves once pending operations finish. Call `start` to resume. */
  async pause(): Promise<void> {
    await this.#driver?.end()
  }

  async close(): Promise<void> {
    await Promise.all([this.pause(), closeAll([...this.#members, this.#backend])])
  }

  #member(turn: number): BasicClient {
    return pick(this.#members, turn)
  }

  #url(role: 'entry' | 'api', turn: number): string {
    return `http://127.0.0.1:${pick(rolesOf(this.#cluster.config, role), turn).role.httpPort}`
  }

  async #writeToGroup(turn: number): Promise<void> {
    const member = this.#member(turn)
    const { session, msgid } = await member.send({ group: `group-${turn % groups}` }, text, {
      timeoutMs
    })
    if (turn % 3 === 0) await member.edit(session, msgid, 'corrected', { timeoutMs })
    await member.history(session, { from: msgid, limit: 5 }, { timeoutMs })
  }

  /** A new device signs in and posts in a room. Every other device signs out. */
  async #visit(turn: number): Promise<void> {
    const user = uidOf('visitor', turn)
    await using client = await connect({ entry: this.#url('entry', turn), user, log: silentLog })
    const room = client.room('lobby')
    await room.join()
    await room.send(text)
    if (turn % 2 === 0) await client.forget()
  }

  async #shareFile(turn: number): Promise<void> {
    const [writer, reader] = [this.#member(turn), this.#member(turn + 1)]
    const session = p2pSession(writer.uid, reader.uid)
    const file = await new Files(writer).upload(session, new Blob([text.repeat(100)]), {
      timeoutMs
    })
    await writer.send(session, { text, files: [file] }, { timeoutMs })
    await (
      await new Files(reader).download(session, file, { signal: AbortSignal.timeout(timeoutMs) })
    ).text()
  }

  async #sync(turn: number): Promise<void> {
    const uid = uidOf('poller', turn)
    await this.#member(turn).send({ to: uid }, text, { timeoutMs })
    const request = { device: 'soak', since: this.#positions.get(uid), waitSeconds: 1 }
    const { next } = await this.#callAs(uid, turn % population, 'sync', request)
    this.#positions.set(uid, next!)
  }

  #schedule(turn: number): Promise<unknown> {
    const request = { to: uidOf('member', turn + 1), text, atMs: Date.now() + 5_000 }
    return this.#callAs(uidOf('member', turn), turn, 'schedule-message', request)
  }

  #visitByMqtt(turn: number): Promise<void> {
    const uid = uidOf('sensor', turn)
    const { mqttPort } = pick(rolesOf(this.#cluster.config, 'transfer'), turn).role
    const user = { uid, token: longLivedToken(this.#secret, uid) }
    return visitByMqtt(mqttPort!, user, uidOf('sensor', turn + 1), AbortSignal.timeout(timeoutMs))
  }

  async #callAs(uid: string, server: number, method: string, request: object) {
    const response = await fetch(`${this.#url('api', server)}/v1/${method}`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${longLivedToken(this.#secret, uid)}`,
        'idempotency-key': randomUUID()
      },
      body: JSON.stringify(request),
      signal: AbortSignal.timeout(timeoutMs)
    })
    const answer = (await response.json()) as Record<string, string>
    if (!response.ok) throw new Error(answer.code)
    return answer
  }
}
