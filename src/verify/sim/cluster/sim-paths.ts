import {
  allowsDetours,
  detourCandidates,
  overdueMs,
  PathSelector,
  type PathState,
  peerAddresses,
  type Trial,
  type TrialEvents
} from '@ringset/protocol'
import type { SimContext } from '../context.ts'
import type { Link, Side } from './sim-link.ts'
import type { SimProcess } from './sim-process.ts'

const tickMs = 100
/** A real link sends its next ping within this time. */
const pingMs = 500
/** TCP retransmits a lost segment after this time. */
const retransmitMs = 200
/** The round trips of the TCP and TLS handshakes and the first probe. */
const firstEchoRoundTrips = 3

interface PathsNetwork {
  node(nodeId: string): SimProcess | undefined
  side(from: SimProcess, to: SimProcess): Side | undefined
  /** Replaces the connection of a link. */
  open(link: Link, via: SimProcess | undefined): void
}

/** Runs the real `PathSelector` at both ends of each link that is cut or takes a detour. */
export class SimPaths {
  readonly #world: SimContext
  readonly #network: PathsNetwork
  readonly #watched = new Set<Link>()

  constructor(world: SimContext, network: PathsNetwork) {
    this.#world = world
    this.#network = network
  }

  /** Whether packets from one side reach the other on a path. */
  passes({ process, other, isDirectCut }: Side, via: SimProcess | undefined): boolean {
    if (via === undefined) return !isDirectCut
    const hops = [this.#network.side(process, via)!, this.#network.side(via, other.process)!]
    return runs(via) && hops.every(hop => !hop.isDirectCut)
  }

  /** Starts watching a link whose direct path was cut. */
  watch(link: Link): void {
    if (!this.#world.swarm.detours || this.#watched.has(link)) return
    this.#watched.add(link)
    const sides = [link.a, link.b]
    const tick = (): void => {
      for (const side of sides) this.#tick(side)
      const isBusy = (side: Side): boolean => side.isDirectCut || side.selector?.isIdle === false
      if (link.via || sides.some(isBusy)) this.#world.kernel.schedule(tickMs, tick)
      else this.#watched.delete(link)
    }
    this.#world.kernel.schedule(tickMs, tick)
  }

  #tick(side: Side): void {
    const { process, other } = side
    if (!runs(process)) return
    const { table } = process.keeper.view()
    if (!allowsDetours(table)) return
    side.selector ??= new PathSelector({
      nowMs: process.nowMs,
      lagMs: () => Math.max(process.cpu.lagMs(), other.process.cpu.lagMs()),
      candidates: () =>
        detourCandidates(process.keeper.view().table!, process.nodeId, other.process.nodeId, id => {
          const node = this.#network.node(id)
          return node && this.#stateOf(this.#network.side(process, node)!)
        }),
      open: (via, events) => this.#trial(side, this.#network.node(via), events)
    })
    side.selector.tick(
      peerAddresses(table).has(other.process.nodeId) ? this.#stateOf(side) : 'unused'
    )
  }

  #stateOf({ open, link, state }: Side): PathState {
    if (!open) return state === 'gone' ? 'refused' : 'missing'
    if (link.via !== undefined) return 'detour'
    const isOverdue = this.#world.kernel.nowMs() - link.cutAtMs > pingMs + overdueMs
    return (link.a.cut || link.b.cut) && isOverdue ? 'stalled' : 'direct'
  }

  #trial(side: Side, via: SimProcess | undefined, events: TrialEvents): Trial {
    const { process, other, link } = side
    const { latencyMinMs, latencyMeanMs } = this.#world.swarm
    const roundTripMs = (via ? 4 : 2) * (latencyMinMs + latencyMeanMs)
    const works = (): boolean =>
      runs(other.process) && this.passes(side, via) && this.passes(other, via)
    let isClosed = false
    const echoAfter = (delayMs: number): void =>
      process.after(delayMs, () => {
        if (isClosed) return
        if (works()) events.onEcho()
        else echoAfter(retransmitMs)
      })
    echoAfter(firstEchoRoundTrips * roundTripMs)
    return {
      probe: () => echoAfter(roundTripMs),
      adopt: () => {
        const { connection } = link
        process.after(roundTripMs, () => {
          if (works() && link.connection === connection) this.#network.open(link, via)
        })
      },
      close: () => {
        isClosed = true
      }
    }
  }
}

const runs = ({ alive, paused }: SimProcess): boolean => alive && !paused
