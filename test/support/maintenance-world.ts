/*
 * A cluster without processes, for maintenance commands under fake timers. The lease is that of a
 * real arbiter, and each node has a real `MaintenanceGuard`. Raft and the gateways are modelled.
 */

import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { parseConfig } from '@ringset/control/config'
import {
  type ClusterControl,
  type ClusterSample,
  type ControlCalls,
  forEachCall,
  type NodeStatus
} from '@ringset/control/interface'
import { type RoutingTable, servingLevel } from '@ringset/routing-table'
import { tokenFor } from '../../src/control/interface/fencing.ts'
import { DrainClaims } from '../../src/node/control/drain-handler.ts'
import { MaintenanceGuard } from '../../src/node/control/maintenance-guard.ts'
import { leading } from './arbiter-node.ts'
import { statusWith } from './control-messages.ts'

const voters = ['m1', 'm2', 'm3']
/** Only these nodes have a gateway, so the loss of one makes the other indispensable. */
const gateways = ['m2', 'g']
const ids = [...voters, 'g']
const tickMs = 500
const restartMs = 1_000

export const config = parseConfig({
  cluster: { name: 'c' },
  sets: [{ id: 's1' }],
  nodes: ids.map((id, i) => ({
    id,
    peerPort: 10 + i,
    controlPort: 20 + i,
    roles: [
      ...(voters.includes(id)
        ? [
            { role: 'arbiter' as const, replica: i + 1 },
            { role: 'router' as const, set: 's1', replica: i + 1 },
            { role: 'logic' as const, id, set: 's1' }
          ]
        : []),
      ...(gateways.includes(id)
        ? [{ role: 'transfer' as const, id, set: 's1', tcpPort: 30 + i }]
        : [])
    ]
  }))
})

const blank = statusWith({
  epoch: 1,
  supervised: true,
  arbiters: [{ raft: { term: 1, voters: [1, 2, 3], membership: 'voter' } }],
  routers: [{ set: 's1' }],
  transfers: [{ set: 's1' }],
  logics: [{ set: 's1' }]
})

export interface ModelNode {
  isRunning: boolean
  isDraining: boolean
  claims: DrainClaims
  /** If true, it does not come back after a restart. */
  isBroken: boolean
  bootId: number
  /** The node that it reaches only through a detour, and the forwarder. */
  detour?: { readonly peer: string; readonly via: string }
  readonly guard: MaintenanceGuard
}

/** Runs before a request is sent, and again before its response is read. */
export type OnStep = (name: string) => Promise<void>

export class MaintenanceWorld {
  readonly nodes: Readonly<Record<string, ModelNode>>
  /** Called before a command stops a node. */
  onStop: (id: string) => void = () => {}
  /** The feature level of the cluster. */
  level = servingLevel
  readonly #arbiter = leading().node

  constructor() {
    this.nodes = Object.fromEntries(ids.map(id => [id, this.#newNode(id)]))
    setInterval(() => {
      this.#arbiter.env.now += tickMs
      this.#arbiter.arbiter.tick()
      this.#arbiter.arbiter.flush()
    }, tickMs)
  }

  get holder() {
    return this.#arbiter.arbiter.changes.leaseHolder()
  }

  /** Whether users would be served without this node. */
  survivesWithout(id: string): boolean {
    const left = (some: string[]) => some.filter(one => one !== id && this.nodes[one]!.isRunning)
    const keepsMajority = !voters.includes(id) || left(voters).length >= 2
    return keepsMajority && (!gateways.includes(id) || left(gateways).length >= 1)
  }

  stop(id: string, restart: boolean): void {
    const node = this.nodes[id]!
    if (!node.isRunning) return
    this.onStop(id)
    node.isRunning = false
    if (restart) void this.start(id)
  }

  async start(id: string): Promise<void> {
    const node = this.nodes[id]!
    await pause(restartMs)
    if (node.isBroken) return
    node.bootId++
    node.claims = new DrainClaims()
    Object.assign(node, { isRunning: true, isDraining: false })
  }

  /** @param from the node that connects. Default: an operator's machine. */
  connect(onStep: OnStep = async () => {}, from = ''): ClusterControl {
    const exchange = async <T>(name: string, serve: () => T | Promise<T>): Promise<T> => {
      await onStep(`${name} request`)
      try {
        return await serve()
      } finally {
        await onStep(`${name} response`)
      }
    }
    const node = (id: string) => {
      const calls = forEachCall(name => (request: never) => {
        const token = tokenFor(name)
        return exchange(name, async () => {
          if (!this.#reaches(from, id)) throw new RingsetError('UNREACHABLE')
          const { guard } = this.nodes[id]!
          const call = this.#calls(id)[name]
          if (call === undefined) throw new RingsetError('UNSUPPORTED')
          if (token !== undefined) await guard.confirmLease(token)
          return await call(request)
        })
      })
      return { calls, status: () => calls.status(undefined as never) }
    }
    const sample = () => exchange('sample', () => this.#sample(from))
    const any = (ask: (client: object) => unknown) =>
      ask(node(ids.find(id => this.#reaches(from, id))!))
    return {
      sample,
      node,
      any,
      slowdown: () => 1,
      [Symbol.dispose]() {}
    } as unknown as ClusterControl
  }

  #reaches(from: string, id: string): boolean {
    return this.nodes[id]!.isRunning && this.nodes[from]?.detour?.peer !== id
  }

  #newNode(id: string): ModelNode {
    const guard = new MaintenanceGuard({
      status: () => this.#status(id),
      table: () => this.#table(),
      connect: () => this.connect(undefined, id),
      renewHere: holder =>
        this.#atLeader(id, done => this.#arbiter.arbiter.changes.renewLease(holder, done)),
      stop: (_graceful, restart) => this.stop(id, restart)
    })
    const flags = { isRunning: true, isDraining: false, isBroken: false }
    return { ...flags, claims: new DrainClaims(), bootId: 1, guard }
  }

  #calls(id: string): Partial<ControlCalls> {
    const node = this.nodes[id]!
    const setDraining = async (isDraining: boolean) => {
      node.isDraining = isDraining
      return { changed: true, moved: 0, connections: 0 }
    }
    return {
      status: async () => this.#status(id),
      stop: async ({ restart }) => this.stop(id, restart) ?? {},
      changeMaintenanceLease: ({ holder, isRelease }) =>
        this.#atLeader(id, done =>
          this.#arbiter.arbiter.changes.changeLease({ holder: holder!, isRelease }, done)
        ),
      drainTransfer({ claim }) {
        node.claims.add(claim)
        return setDraining(true)
      },
      undrainTransfer: ({ claim }) => setDraining(!node.claims.withdraw(claim) && node.isDraining),
      renewMaintenanceLease: request => node.guard.renewLease(request),
      checkStop: request => node.guard.checkStop(request).then(() => ({})),
      stopIfSafe: request => node.guard.stopIfSafe(request).then(() => ({}))
    }
  }

  /** The leader of both groups. */
  get #leader(): string | undefined {
    const running = voters.filter(id => this.nodes[id]!.isRunning)
    return running.length >= 2 ? running.at(-1) : undefined
  }

  async #atLeader(id: string, ask: (done: (refusal: unknown) => void) => void) {
    if (id !== this.#leader) throw new RingsetError('NOT_LEADER')
    const refusal = await new Promise(done => {
      ask(done)
      this.#arbiter.arbiter.flush()
    })
    if (refusal !== undefined) throw new RingsetError('CANCELLED')
    return { holder: this.holder }
  }

  #status(id: string): NodeStatus {
    const { bootId, isDraining, detour, guard } = this.nodes[id]!
    const replica = voters.indexOf(id) + 1
    const role = id === this.#leader ? 'leader' : 'follower'
    const raft = { ...blank.arbiters[0]!.raft!, replica, role }
    const state = isDraining ? 'draining' : 'up'
    return guard.reported({
      ...blank,
      nodeId: id,
      bootId,
      state: 'running',
      peerAddress: `${id}:1`,
      shortages: detour ? statusWith({ shortages: [detour] }).shortages : [],
      arbiters: replica > 0 ? [{ ...blank.arbiters[0]!, raft }] : [],
      routers: replica > 0 ? [{ ...blank.routers[0]!, raft }] : [],
      logics: replica > 0 ? [{ ...blank.logics[0]!, id }] : [],
      transfers: gateways.includes(id) ? [{ ...blank.transfers[0]!, id, state }] : []
    })
  }

  #sample(from: string): ClusterSample {
    const nodes = ids.map(id => {
      const status = this.#reaches(from, id) ? this.#status(id) : undefined
      return { id, controlAddress: '', status, error: undefined }
    })
    return { atMs: 0, nodes, table: this.#table() }
  }

  /** The table never notices a crash, which is the worst case. */
  #table(): RoutingTable {
    const entry = (id: string) => {
      const { bootId } = this.nodes[id]!
      const replicaId = voters.indexOf(id) + 1
      return { id, nodeId: id, replicaId, bootId, state: 'up', clientAddresses: [] }
    }
    const transfers = gateways.map(id => {
      return { ...entry(id), state: this.nodes[id]!.isDraining ? 'draining' : 'up' }
    })
    const replicas = voters.map(entry)
    const sets = [{ id: 's1', state: 'active', routers: replicas, logics: replicas, transfers }]
    const { level } = this
    const table = { epoch: 1, level, runs: [], moves: [], arbiters: replicas, sets }
    return table as unknown as RoutingTable
  }
}
