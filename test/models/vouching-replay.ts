import { Prng, silentLog } from '@ringset/base'
import type { RaftMessage, ReplicaStore, StandingRecord } from '@ringset/raft'
import { expect } from 'vitest'
import { Vouching } from '../../src/raft/replica/vouching.ts'

interface Disk {
  readonly position: number
  readonly standing?: StandingRecord | undefined
}

type Claim = Extract<RaftMessage, { type: 'claim' }>
type ClaimAnswer = Extract<RaftMessage, { type: 'claimAnswer' }>

const voters = [1, 2, 3]
const membership = { voters, outgoing: [], learners: [] }
/** After this many ticks a replica has sent all claims that are due, and has stored its records. */
const roundTicks = 50

/** All entries have the same term. */
const markAt = (position: number) => {
  const term = Math.min(position, 1)
  return { term, lastTerm: term, lastIndex: position }
}

/** The code of one replica, on a disk that completes each write at once. */
class Machine {
  disk: Disk = { position: 0 }
  copy = this.disk
  vouching!: Vouching
  readonly #id: number
  readonly #random: Prng
  #sent: RaftMessage[] = []

  constructor(id: number) {
    this.#id = id
    this.#random = new Prng(id)
    this.boot(this.disk)
  }

  boot(disk: Disk): void {
    this.disk = disk
    const { term, lastIndex } = markAt(disk.position)
    const store = {
      recovered: { standing: disk.standing, hardState: { term } },
      lastIndex: () => lastIndex,
      term: () => term,
      write: ({ standing }: Pick<Disk, 'standing'>, done: () => void) => {
        this.disk = { ...this.disk, standing }
        done()
      }
    }
    this.vouching = new Vouching({
      id: this.#id,
      store: store as unknown as ReplicaStore,
      founders: voters,
      membership,
      random: this.#random,
      log: silentLog,
      members: () => membership,
      acknowledged: () => 0,
      send: message => this.#sent.push(message),
      trust: () => {},
      distrust: () => {}
    })
  }

  reach(position: number): void {
    this.disk = { ...this.disk, position }
    const { term, lastTerm, lastIndex } = markAt(position)
    this.vouching.reached(term, lastTerm, lastIndex)
  }

  /** Passes a message to the replica, lets a round pass, and returns what it has sent. */
  run(message?: Claim | ClaimAnswer): RaftMessage[] {
    this.#sent = []
    if (message !== undefined) this.vouching.step(message)
    this.vouching.tick(roundTicks)
    return this.#sent
  }
}

/**
 * Replays one path of vouching.pml against three instances of `Vouching`. Verdicts and standings
 * must agree after each step.
 * @param seen receives each verdict and each change of a standing that a step has caused.
 */
export function replayVouching(lines: readonly string[], seen: Set<string>): void {
  const machines = voters.map(id => new Machine(id))
  const standings = () => machines.map(({ vouching }) => vouching.standing)
  for (const [i, line] of lines.entries()) {
    const [, kind = '', a, b, detail = '', expected] =
      /^(\w+) (\d) (\d) (\S+) (\S+)$/.exec(line) ?? []
    if (expected === undefined) continue
    const before = standings()
    const path = lines.slice(0, i + 1).join('\n')
    if (kind === 'claim') {
      expect(claim(machines[Number(a)]!, machines[Number(b)]!, Number(b) + 1), path).toBe(detail)
      seen.add(detail)
    } else step(machines, kind, Number(a), Number(b), Number(detail))
    expect(standings().join(), path).toBe(expected)
    for (const [r, now] of standings().entries()) {
      if (now !== before[r]) seen.add(`${kind}: ${before[r]} to ${now}`)
    }
  }
}

/** Returns the verdict, or undefined if the code sends no claim to this peer. */
function claim(claimant: Machine, peer: Machine, to: number): string | undefined {
  const isClaim = (sent: RaftMessage): sent is Claim =>
    sent.type === 'claim' && sent.to === to && sent.token !== 0
  const sent = claimant.run().findLast(isClaim)
  const answer = sent && peer.run(sent).find(message => message.type === 'claimAnswer')
  if (answer !== undefined) claimant.run(answer)
  return answer?.verdict
}

function step(machines: readonly Machine[], kind: string, a: number, b: number, position: number) {
  const own = machines[a]!
  if (kind === 'restart') own.boot(own.disk)
  else if (kind === 'wipe') own.boot({ position: 0 })
  else if (kind === 'copy') own.copy = own.disk
  else if (kind === 'restore') own.boot(own.copy)
  else if (kind === 'report') {
    const head = { type: 'claim', from: a + 1, to: b + 1, token: 0, incarnation: 0 } as const
    machines[b]!.run({ ...head, standing: 'member', ...markAt(own.disk.position) })
  } else {
    for (const machine of kind === 'heal' ? machines : [own, machines[b]!]) machine.reach(position)
    const third = machines[3 - a - b]!
    if (kind === 'heal') third.disk = { position, standing: third.vouching.healed() }
  }
}
