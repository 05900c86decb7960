import type { PayloadOf } from '@ringset/protocol/packets'
import { otherAddress, PairHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

/** A gateway with 12 clients, whose empty neighbour has just returned. */
class Uneven extends PairHarness {
  /** The neighbour's answer; undefined if it gives none. */
  load: PayloadOf<'LOAD_OK'> | undefined = {
    connections: 0,
    capacity: 50_000,
    hasLease: true,
    traits: this.balance.traits
  }
  questions = 0
  readonly #connIds = new Set<number>()
  #devices = 0

  constructor(addresses = [otherAddress], scheme: 'tcp' | 'mqtt' = 'tcp') {
    super()
    this.neighbour('down')
    for (let i = 0; i < 12; i++) this.#join(scheme)
    this.pass(200)
    this.neighbour('up', addresses)
  }

  #join(scheme: 'tcp' | 'mqtt' = 'tcp'): void {
    this.#connIds.add(this.online(this.uid, `device-${this.#devices++}`, 1, scheme))
  }

  /** Returns the second in which each client was asked to move. */
  run(seconds: number, clients: 'leave' | 'return' = 'leave'): number[] {
    const moves: number[] = []
    for (let half = 0; half < 2 * seconds; half++) {
      this.pass(500)
      for (const question of this.take('LOAD')) {
        this.questions++
        if (this.load) this.reply(question, 'LOAD_OK', { ...this.load })
      }
      for (const connId of [...this.#connIds]) {
        const [request] = this.links.take(connId, 'RECONNECT')
        if (request === undefined) continue
        expect(request.payload.addresses).toEqual([otherAddress])
        moves.push(Math.floor(half / 2))
        this.#connIds.delete(connId)
        this.transfer.onClientClosed(connId)
        if (clients === 'return') this.#join()
        else this.load!.connections++
      }
    }
    return moves
  }
}

describe('a gateway with a surplus', () => {
  it('waits for the set to settle, and then moves it over several seconds', () => {
    const harness = new Uneven()
    const moves = harness.run(30)
    expect(moves).toHaveLength(6)
    expect(moves[0]).toBeGreaterThanOrEqual(10)
    expect(new Set(moves).size).toBeGreaterThanOrEqual(3)
  })

  it('gives up if the clients come back, and then stops asking', () => {
    const harness = new Uneven()
    expect(harness.run(40, 'return')).toHaveLength(12)
    harness.env.now += 100_000
    harness.run(1, 'return')
    harness.questions = 0
    harness.run(10, 'return')
    expect(harness.questions).toBe(0)
  })

  it('waits while a gateway keeps failing', () => {
    const harness = new Uneven()
    for (const isUp of [false, true, false, true]) {
      harness.transfer.onPeer('transfer/t9', isUp)
      expect(harness.run(6)).toEqual([])
    }
    expect(harness.run(10)).toHaveLength(6)
  })

  it.each<[string, (harness: Uneven) => unknown]>([
    ['does not answer', harness => (harness.load = undefined)],
    ['has no lease', ({ load }) => (load!.hasLease = false)],
    ['reports no traits', ({ load }) => (load!.traits = undefined)],
    ['is nearly as loaded', ({ load }) => (load!.connections = 9)],
    ['is draining', harness => harness.neighbour('draining')],
    ['has only another scheme', harness => harness.neighbour('up', ['ws://other:1'])],
    ['has the same address', harness => harness.neighbour('up', ['tcp://127.0.0.1:7050'])]
  ])('keeps it if the other gateway %s', (_, change) => {
    const harness = new Uneven()
    change(harness)
    expect(harness.run(16)).toEqual([])
  })

  it('keeps it if the operator has turned rebalancing off', () => {
    const harness = new Uneven()
    harness.balance.isEnabled = false
    expect(harness.run(16)).toEqual([])
  })

  it('uses the addresses that it does not share with the other gateway', () => {
    expect(new Uneven(['tcp://127.0.0.1:7050', otherAddress]).run(16)).toHaveLength(6)
  })

  it('keeps its MQTT clients', () => {
    expect(new Uneven([otherAddress, 'mqtt://other:1'], 'mqtt').run(16)).toEqual([])
  })
})
