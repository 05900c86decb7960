import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import type { Random } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type { ProgramFault } from './program-faults.ts'

type Break = 'cut' | 'reset'

/** One in this many data chunks is delayed. */
const piecesPerDelay = 8
const delayMaxMs = 300
/**
 * A connection is broken only after this many responses and `breakIntervalMs` since the last break,
 * so that a client makes progress on any machine.
 */
const answersPerBreak = 10
const breakIntervalMs = 400
const silenceMs = 1_000

/**
 * TCP proxies on loopback between the user's program and the cluster. The servers hide most
 * failovers from clients, so without these faults a drill would rarely exercise a client's retry
 * logic.
 */
export class FaultyNetwork {
  /** Whether faults are injected. While false, the proxies only forward. */
  isActive = false
  readonly counts = { delay: 0, cut: 0, reset: 0 }
  readonly #faults: readonly ProgramFault[]
  readonly #random: Random
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  /** Cluster address → proxy address. */
  readonly #addresses = new Map<string, string>()
  #answers = 0
  #brokenMs = Number.NEGATIVE_INFINITY

  constructor(faults: readonly ProgramFault[], random: Random) {
    this.#faults = faults
    this.#random = random
  }

  /**
   * Resolves with the address that replaces `address`. An encrypted address is not replaced,
   * because its certificate would not match the proxy.
   * @param namesOthers whether responses contain other proxied addresses in JSON, which must be
   *   rewritten.
   */
  async proxy(address: string, namesOthers = false): Promise<string> {
    if (!/^(http|ws|tcp):/.test(address)) return address
    const target = new URL(address)
    const server = createServer({ noDelay: true }, client =>
      this.#join(client, target, namesOthers)
    )
    this.#servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    const own = `${target.protocol}//127.0.0.1:${port}${target.pathname.replace(/\/$/, '')}`
    this.#addresses.set(address, own)
    return own
  }

  close(): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #join(client: Socket, { hostname, port }: URL, namesOthers: boolean): void {
    const host = hostname.replace(/^\[|\]$/g, '')
    const server = connect({ host, port: Number(port || 80), noDelay: true })
    for (const socket of [client, server]) {
      this.#sockets.add(socket)
      // Ignore errors here, because the socket's read loop also receives them.
      socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket))
    }
    let isAsked = false
    void this.#forward(client, server, async request => {
      isAsked = true
      return request
    })
    void this.#forward(server, client, async answer => {
      const kind = isAsked ? this.#nextBreak() : undefined
      isAsked = false
      if (kind === undefined) return namesOthers ? this.#withProxies(answer) : answer
      await this.#break(kind, client, answer)
      return undefined
    })
  }

  /** @param pass returns the data to forward, or undefined to close the connection. */
  async #forward(
    from: Socket,
    to: Socket,
    pass: (piece: Buffer) => Promise<Buffer | undefined>
  ): Promise<void> {
    try {
      for await (const piece of from) {
        await this.#delay()
        const passed = await pass(piece)
        if (passed === undefined) break
        await new Promise(written => to.write(passed, written))
      }
      to.destroySoon()
    } catch {
      to.destroy()
    }
  }

  async #delay(): Promise<void> {
    const isDue = this.isActive && this.#random.below(piecesPerDelay) === 0
    if (!isDue || !this.#faults.includes('delay')) return
    this.counts.delay++
    await pause(this.#random.below(delayMaxMs))
  }

  #nextBreak(): Break | undefined {
    const kinds = this.#faults.filter(kind => kind === 'cut' || kind === 'reset')
    if (!this.isActive || kinds.length === 0 || ++this.#answers < answersPerBreak) return undefined
    if (performance.now() - this.#brokenMs < breakIntervalMs) return undefined
    this.#answers = 0
    this.#brokenMs = performance.now()
    return kinds[this.#random.below(kinds.length)]
  }

  /** Breaks the connection after the request took effect, so the response never fully arrives. */
  async #break(kind: Break, client: Socket, answer: Buffer): Promise<void> {
    this.counts[kind]++
    if (kind === 'cut') {
      client.write(answer.subarray(0, this.#random.below(answer.length)))
      await pause(silenceMs)
    } else if (!client.destroyed) client.resetAndDestroy()
  }

  /**
   * Rewrites addresses to their proxies, preserving the content length declared in the header. An
   * address that is too short to overwrite is left unchanged.
   */
  #withProxies(answer: Buffer): Buffer {
    let text = answer.toString('latin1')
    for (const [address, own] of this.#addresses) {
      if (own.length > address.length) continue
      text = text.replaceAll(`"${address}"`, `"${own}"`.padEnd(address.length + 2))
    }
    return Buffer.from(text, 'latin1')
  }
}
