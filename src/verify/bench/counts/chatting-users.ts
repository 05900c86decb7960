import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { RingsetError } from '@ringset/base/errors.ts'
import { waitUntil } from '@ringset/base/wait.ts'
import { connect } from '@ringset/sdk/client'
import type { BasicClient } from '@ringset/sdk/client/api.ts'
import { gatewayAddresses } from '../../traffic/addresses.ts'
import { Driver, longLivedToken, signInAll } from '../../traffic/driver.ts'
import type { BenchCluster } from '../bench-cluster.ts'

export type ChatLoad = { readonly perSecond: number } | { readonly inFlight: number }

const text = 'x'.repeat(100)
const drainTimeoutMs = 60_000

/** Users of the public SDK, who send texts to random contacts. */
export class ChattingUsers {
  /** The number of messages sent so far. */
  sent = 0
  readonly #uids: readonly string[]
  readonly #clients: BasicClient[] = []
  /** Each user sends to this many users, and receives from as many. */
  readonly #addressees: number
  #acked = 0
  #delivered = 0
  #inFlight = 0
  #driver = new Driver()
  #failure: unknown

  constructor(users: number, contacts: number) {
    this.#uids = Array.from({ length: users }, (_, i) => `u${i}`)
    this.#addressees = Math.min(Math.ceil(contacts / 2), Math.floor((users - 1) / 2))
  }

  /** @param program the path to another build's `ringset.js`, to use that build's SDK. */
  async signIn({ config, secret }: BenchCluster, program: string | undefined): Promise<void> {
    const sdk: { connect: typeof connect } =
      program === undefined ? { connect } : createRequire(resolve(program))('ringset/client')
    const addresses = [...gatewayAddresses(config).keys()]
    await signInAll(this.#uids.entries(), async ([i, uid]) => {
      const token = longLivedToken(secret, uid)
      const client = await sdk.connect({ uid, token, addresses })
      this.#clients[i] = client
      client.on('message', message => {
        if (message.from === uid || message.text !== text) return
        this.#delivered++
        this.#refill()
      })
    })
  }

  /** The number of conversations. The initial messages each start a new conversation. */
  get conversations(): number {
    return this.#uids.length * this.#addressees
  }

  /**
   * Generates load until `action` completes, then waits for the outstanding messages. Throws the
   * first send error.
   */
  async during<T>(load: ChatLoad, action: () => Promise<T>): Promise<T> {
    if ('perSecond' in load) this.#driver.pace(load.perSecond, () => this.#send())
    else this.#inFlight = load.inFlight
    this.#refill()
    const result = await action().finally(() => this.#stop())
    if (await this.until(() => this.#unfinished === 0, drainTimeoutMs)) return result
    throw new RingsetError('TIMEOUT', `${this.#unfinished} messages were not delivered`)
  }

  /** Waits until `holds` is true. Returns false on timeout. Throws the first send error. */
  async until(holds: () => boolean, timeoutMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    const hasEnded = (): boolean => {
      if (this.#failure !== undefined) throw this.#failure
      return holds()
    }
    return (await waitUntil(hasEnded, { timeoutMs, intervalMs: 100 })) ?? false
  }

  async close(): Promise<void> {
    this.#stop()
    await Promise.all(this.#clients.map(client => client.close()))
  }

  get #unfinished(): number {
    return this.sent - Math.min(this.#acked, this.#delivered)
  }

  #stop(): void {
    this.#inFlight = 0
    void this.#driver.end()
    this.#driver = new Driver()
  }

  #refill(): void {
    while (this.#unfinished < this.#inFlight) this.#send()
  }

  #send(): void {
    const users = this.#uids.length
    const isFirst = this.sent < this.conversations
    const conversation = isFirst ? this.sent : Math.floor(Math.random() * this.conversations)
    const from = conversation % users
    const to = this.#uids[(from + 1 + Math.floor(conversation / users)) % users]!
    this.sent++
    this.#clients[from]!.send({ to }, text).then(this.#onAck, this.#onFailure)
  }

  readonly #onAck = (): void => {
    this.#acked++
    this.#refill()
  }

  readonly #onFailure = (error: unknown): void => {
    this.#failure ??= error
  }
}
