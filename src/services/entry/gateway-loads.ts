import { within } from '@ringset/base/async'
import { type EndpointId, type Role, type RoleEnv, transferEndpoint } from '@ringset/protocol'
import { type Packet, type PayloadOf, packet } from '@ringset/protocol/packets'

/** A gateway's open client connections and its connection limit. */
export type GatewayLoad = PayloadOf<'LOAD_OK'>

interface Question {
  readonly askedMs: number
  /** Resolves when the gateway has answered. */
  readonly answer: Promise<void>
  readonly onAnswer: () => void
}

interface Answer {
  readonly load: GatewayLoad
  readonly atMs: number
}

/** Each gateway is asked at most this often. */
const askEveryMs = 2_000
/** A sign-in waits at most this long for responses. */
const waitMs = 100
/** A load report older than this is treated as unknown. */
const validMs = 10_000

/**
 * Tracks gateway load. Gateways are queried only during a sign-in, so an idle cluster sends no load
 * queries. Each node has one instance.
 */
export class GatewayLoads implements Role {
  readonly #env: RoleEnv
  readonly #questions = new Map<EndpointId, Question>()
  readonly #answers = new Map<EndpointId, Answer>()

  constructor(env: RoleEnv) {
    this.#env = env
  }

  /** Returns a gateway's load, or undefined if it is unknown. */
  of(gatewayId: string): GatewayLoad | undefined {
    const answer = this.#answers.get(transferEndpoint(gatewayId))
    if (answer === undefined || this.#env.nowMs() - answer.atMs > validMs) return undefined
    return answer.load
  }

  /**
   * Asks the running gateways of the user's set. Resolves when they have answered, or after 100 ms.
   * Rejects with NO_TABLE.
   */
  async refresh(uid: string): Promise<void> {
    const view = this.#env.table()
    const { transfers = [] } = view.set(view.owner(view.slotOf(uid))?.setId ?? '') ?? {}
    const running = transfers.filter(({ state }) => state === 'up')
    const answers = running.map(({ id }) => this.#ask(transferEndpoint(id)))
    await within(waitMs, Promise.all(answers))
  }

  #ask(gateway: EndpointId): Promise<void> {
    const { bootId } = this.#env
    const askedMs = this.#env.nowMs()
    const last = this.#questions.get(gateway)
    if (last !== undefined && askedMs - last.askedMs < askEveryMs) return last.answer
    let onAnswer = (): void => {}
    const answer = new Promise<void>(resolve => {
      onAnswer = resolve
    })
    this.#questions.set(gateway, { askedMs, answer, onAnswer })
    const sent = this.#env.send(gateway, packet('LOAD', {}, { bootId, sequence: 1 }))
    if (!sent) onAnswer()
    return answer
  }

  onPacket(from: EndpointId, received: Packet): void {
    const question = this.#questions.get(from)
    if (received.kind !== 'LOAD_OK' || question === undefined) return
    this.#answers.set(from, { load: received.payload, atMs: this.#env.nowMs() })
    question.onAnswer()
  }

  /** Forgets removed gateways. */
  onTable(): void {
    const { table } = this.#env.table()
    const gateways = new Set(
      (table?.sets ?? []).flatMap(set => set.transfers.map(({ id }) => transferEndpoint(id)))
    )
    for (const known of [this.#questions, this.#answers]) {
      for (const id of known.keys()) if (!gateways.has(id)) known.delete(id)
    }
  }

  start(): void {}

  tick(): void {}

  onPeer(): void {}

  flush(): void {}

  stopping(): boolean {
    return true
  }
}
