import { randomUUID } from 'node:crypto'
import { type ErrorCode, RingsetError, silentLog } from '@ringset/base'
import { type ClusterConfig, rolesOf } from '@ringset/control/config'
import { LogicClient } from '@ringset/sdk/backend'
import { connect, createClient } from '@ringset/sdk/client'
import type { BasicClient } from '@ringset/sdk/internal/client'
import type { Arena } from '#chaos/cluster/arena.ts'
import { routerAddresses } from '#traffic/addresses.ts'
import { closeAll, type Driver, longLivedToken } from '#traffic/driver.ts'
import type { Ledger, OperationKind } from '#traffic/ledger.ts'
import { visitByMqtt } from './mqtt-visit.ts'

/** The number of users of each kind: visiting, MQTT and HTTP. It is prime. */
const population = 23
const timeoutMs = 20_000
const text = 'a message of an ordinary length, as people write them to each other all day long'

const pick = <T>(items: readonly T[], turn: number): T => items[turn % items.length]!
const uidOf = (part: string, turn: number): string => `${part}-${turn % population}`

/**
 * What the soak adds to the load of a drill: short visits through the interfaces that keep state
 * for each connection or request, spread over all nodes.
 */
export class Visits {
  readonly #config: ClusterConfig
  readonly #secret: Buffer
  readonly #backend: LogicClient
  /** The user who stays in the room, and whom the visitors meet. */
  readonly #host: BasicClient
  /** Each HTTP user's sync position, by uid. */
  readonly #positions = new Map<string, string>()

  constructor({ cluster: { config }, secret, credential }: Arena) {
    this.#config = config
    this.#secret = secret!
    const addresses = routerAddresses(config)
    this.#backend = new LogicClient({ addresses, credential, log: silentLog })
    this.#host = createClient({ entry: this.#url('entry', 0), user: 'host', log: silentLog })
    this.#host.on('message', () => {})
  }

  async prepare(): Promise<void> {
    await this.#backend.serve({ 'soak.echo': ({ data }) => data })
    await this.#host.connect()
    await this.#host.room('lobby').join()
  }

  start(driver: Driver, ledger: Ledger): void {
    const pace = (
      kind: OperationKind,
      perSecond: number,
      run: (turn: number) => Promise<unknown>
    ): void => {
      let turn = 0
      driver.pace(perSecond, async () => {
        await ledger.track(kind, run(turn++)).catch(() => {})
      })
    }
    pace('visit a room', 2, turn => this.#visit(turn))
    pace('sync over HTTP', 2, turn => this.#sync(turn))
    pace('visit by MQTT', 1, turn => this.#visitByMqtt(turn))
    pace('call a handler', 3, turn => this.#host.request('soak.echo', turn))
    pace('schedule a message', 0.3, turn => this.#schedule(turn))
  }

  close(): Promise<void> {
    return closeAll([this.#host, this.#backend])
  }

  #url(role: 'entry' | 'api', turn: number): string {
    return `http://127.0.0.1:${pick(rolesOf(this.#config, role), turn).role.httpPort}`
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

  async #sync(turn: number): Promise<void> {
    const uid = uidOf('poller', turn)
    await this.#host.send({ to: uid }, text, { timeoutMs })
    const request = { device: 'soak', since: this.#positions.get(uid), waitSeconds: 1 }
    const { next } = await this.#callAs(uid, turn % population, 'sync', request)
    this.#positions.set(uid, next!)
  }

  #schedule(turn: number): Promise<unknown> {
    const request = { to: this.#host.uid, text, atMs: Date.now() + 5_000 }
    return this.#callAs(uidOf('planner', turn), turn, 'schedule-message', request)
  }

  #visitByMqtt(turn: number): Promise<void> {
    const uid = uidOf('sensor', turn)
    const { mqttPort } = pick(rolesOf(this.#config, 'transfer'), turn).role
    const user = { uid, token: longLivedToken(this.#secret, uid) }
    return visitByMqtt(mqttPort!, user, uidOf('sensor', turn + 1), AbortSignal.timeout(timeoutMs))
  }

  async #callAs(
    uid: string,
    server: number,
    method: string,
    request: object
  ): Promise<Record<string, string>> {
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
    if (!response.ok) throw new RingsetError(answer.code as ErrorCode)
    return answer
  }
}
