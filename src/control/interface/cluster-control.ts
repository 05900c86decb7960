import { randomUUID } from 'node:crypto'
import { type ErrorCode, RingsetError, retryIdPrefix } from '@ringset/base'
import { pause, within } from '@ringset/base/async'
import { apiCalls } from '@ringset/net/rpc'
import { nodesInUse, type RoutingTable } from '@ringset/routing-table'
import { ControlClient, defaultTimeoutMs } from './control-client.ts'
import type { NodeStatus } from './control-source.ts'
import { boundedSlowdown, ownSlowdown } from './slowdown.ts'

export interface NodePlace {
  readonly id: string
  /** The `host:port` of the node's control interface. */
  readonly controlAddress: string
}

/** A point-in-time sample of one node: its status, or why that is unavailable. */
export interface NodeSample extends NodePlace {
  readonly status: NodeStatus | undefined
  readonly error: ErrorCode | undefined
  /** If the node waits for its disk instead of starting: the code of the check that says why. */
  readonly fault?: string
  /** The local wall-clock times at which `status` was requested and received. */
  readonly sentAtMs?: number
  readonly receivedAtMs?: number
}

/** A sample of all nodes, taken at about the same time. */
export interface ClusterSample {
  /** Monotonic milliseconds, for rates between two samples. */
  readonly atMs: number
  /** In configuration order, followed by nodes that are not in the configuration. */
  readonly nodes: readonly NodeSample[]
  /** The newest table that any node has. */
  readonly table: RoutingTable | undefined
}

interface SampleOptions {
  /** Never use a cached result, regardless of `staleAfterMs`. */
  readonly isFresh?: boolean
  /**
   * If true, the nodes may skip the deployment's health checks. Callers that poll should set it.
   */
  readonly isBrief?: boolean
}

interface ClusterControlOptions {
  readonly nodes: readonly NodePlace[]
  readonly credential: string
  readonly timeoutMs?: number
  /**
   * If true, `nodes` is only a seed list. Each sample then also includes the nodes that the seeds
   * report, at whichever address responds, and omits nodes that have left the cluster.
   */
  readonly follow?: boolean
  /**
   * A sample waits at most this long for a node, and then uses its previous result. The request
   * continues in the background. This keeps a stalled node from delaying live views.
   */
  readonly staleAfterMs?: number
}

/**
 * The timeout for the first response from each address, so that a dead machine does not delay the
 * others.
 */
const discoverMs = 2_000
/**
 * A short timeout for a node that has left the cluster, because its dead machine may stay in
 * configurations for a long time.
 */
const absentMs = 100
/** Stop after this many timeouts. If a set is down, trying every node would time out every time. */
const apiTimeoutsMax = 2
/** Timeout for a table to propagate to a responsive node. */
const spreadMs = 5_000
/** How long one call waits for a newer table. It must be shorter than the call timeout. */
const tableWaitMs = 1_000

/** Timeouts are scaled to this multiple of the typical status latency, or of a node's lag. */
const timeoutsPerAnswer = 5
/**
 * The timeout multiplier for a second attempt, used if no node responded or refused the connection.
 */
const silentSlowdown = 4
/** How often a call asks whether its earlier attempt has ended. */
const earlierAttemptMs = 500

/** The control clients of all nodes of a cluster. */
export class ClusterControl {
  /** The server API, through any node. All attempts of a call have one retry id. */
  readonly api = apiCalls(async (method, request) => {
    const key = retryIdPrefix + randomUUID()
    for (;;) {
      try {
        return await this.any(node => node.callApi(method, request, key), apiTimeoutsMax)
      } catch (error) {
        // An attempt that has timed out is still running, or its node has crashed a moment ago.
        if ((error as RingsetError).code !== 'IDEMPOTENCY_KEY_IN_USE') throw error
        await pause(earlierAttemptMs)
      }
    }
  })
  /** Maps a node id to a client for each known address, starting with the last to respond. */
  readonly #clients = new Map<string, ControlClient[]>()
  readonly #follows: boolean
  /** Nodes that the last sample has omitted. */
  #absent = new Map<string, NodeSample>()
  readonly #connect: (address: string, nodeId: string) => ControlClient
  readonly #staleAfterMs: number | undefined
  /** Each node's last result and in-flight request. Used only with `staleAfterMs`. */
  readonly #previous = new Map<string, NodeSample>()
  readonly #asking = new Map<string, Promise<NodeSample>>()
  #table: RoutingTable | undefined
  /** Node with the newest table in the last sample. */
  #newest: string | undefined
  /** The node that `any` asks first, because others were isolated. */
  #preferred: ControlClient | undefined
  #hasChangedTable = false
  readonly #timeoutMs: number
  /** The nodes' slowdown factor, according to the last sample. */
  #nodesSlowdown = 1

  constructor(options: ClusterControlOptions) {
    const { nodes, credential, timeoutMs = defaultTimeoutMs, follow = false } = options
    this.#staleAfterMs = options.staleAfterMs
    this.#follows = follow
    this.#timeoutMs = timeoutMs
    const onTableChange = (): void => {
      this.#hasChangedTable = true
    }
    this.#connect = (address, nodeId) =>
      new ControlClient({
        address,
        nodeId,
        credential,
        onTableChange,
        timeoutMs,
        slowdown: this.slowdown
      })
    this.setNodes(nodes)
  }

  /**
   * The multiplier for all timeouts, 1 or more. It grows while this process or most nodes are
   * starved, so that a slow cluster is not mistaken for a dead one.
   */
  readonly slowdown = (): number => Math.max(ownSlowdown(), this.#nodesSlowdown)

  /** Replaces the list of nodes. */
  setNodes(nodes: readonly NodePlace[]): void {
    const before = new Map(this.#clients)
    this.#clients.clear()
    this.#preferred = undefined
    for (const { id, controlAddress } of nodes) {
      const known = before.get(id)?.find(({ address }) => address === controlAddress)
      this.#clients.set(id, [known ?? this.#connect(controlAddress, id)])
    }
    for (const [id, clients] of before) {
      for (const client of clients) if (client !== this.#clients.get(id)?.[0]) client.close()
    }
  }

  /**
   * Discovers all nodes from a list of seed addresses. If none responds, throws the first refusal,
   * or else UNREACHABLE.
   * @param addresses a comma-separated list of control addresses.
   */
  static async discover(
    addresses: string,
    credential: string,
    timeoutMs?: number
  ): Promise<ClusterControl> {
    const bound = timeoutMs === undefined ? {} : { timeoutMs }
    using clients = new DisposableStack()
    const firsts = addresses.split(',').map(address => {
      return clients.use(new ControlClient({ address, credential, ...bound }))
    })
    const asked = firsts.map(first => first.status())
    await Promise.any(asked).catch(({ errors }: AggregateError) => {
      const refusal =
        errors.find(({ code }) => code !== 'UNREACHABLE' && code !== 'TIMEOUT') ??
        errors.find(({ facts }) => facts?.fault)
      if (refusal !== undefined || errors.length === 1) throw refusal ?? errors[0]
      const text = `no node is responding at ${firsts.map(({ address }) => address).join(', ')}`
      throw new RingsetError('UNREACHABLE', text, { peer: addresses })
    })
    const answers = await Promise.all(
      asked.map(status =>
        within(
          discoverMs,
          status.catch(() => {})
        )
      )
    )
    const control = new ClusterControl({ nodes: [], credential, follow: true, ...bound })
    const reports = answers.flatMap(status => status ?? [])
    control.#learn(reports)
    control.#avoidIsolated(reports)
    return control
  }

  /** Adds the addresses that nodes report. Returns the ids of the nodes with a new address. */
  #learn(reports: readonly NodeStatus[]): Set<string> {
    const changed = new Set<string>()
    for (const { nodeId, nodes } of reports) {
      for (const { id, controlAddress } of nodes) {
        const clients = this.#clients.get(id) ?? []
        if (clients.some(({ address }) => address === controlAddress)) continue
        const client = this.#connect(controlAddress, id)
        this.#clients.set(id, id === nodeId ? [client, ...clients] : [...clients, client])
        changed.add(id)
      }
    }
    return changed
  }

  /** Throws NODE_UNKNOWN. */
  node(id: string): ControlClient {
    const client = this.#clients.get(id)?.[0]
    if (client === undefined)
      throw new RingsetError('NODE_UNKNOWN', `there is no node ${id}`, { id })
    return client
  }

  /**
   * Reads the status of all nodes concurrently. An unresponsive node appears in the result instead
   * of causing an error.
   */
  async sample({ isFresh = false, isBrief = false }: SampleOptions = {}): Promise<ClusterSample> {
    if (isFresh) this.#previous.clear()
    const nodes = await this.#samplePatiently(isBrief)
    if (nodes.length === 0) return { atMs: performance.now(), nodes, table: this.#table }
    const epochOf = (node: NodeSample) => node.status?.epoch ?? 0
    const newest = nodes.reduce((best, node) => (epochOf(node) > epochOf(best) ? node : best))
    this.#newest = newest.status && newest.id
    if (epochOf(newest) > (this.#table?.epoch ?? 0)) {
      const client = this.node(newest.id)
      this.#table = await client.table().catch(() => this.#table)
    }
    const table = this.#table
    const present = this.#follows && table !== undefined ? presentNodes(nodes, table) : nodes
    this.#absent = new Map(nodes.map(node => [node.id, node]))
    for (const { id } of present) this.#absent.delete(id)
    return { atMs: performance.now(), nodes: present, table }
  }

  /**
   * Retries with longer timeouts if the responses show that the initial timeouts were too short.
   */
  async #samplePatiently(isBrief: boolean): Promise<NodeSample[]> {
    const before = this.slowdown()
    const fromMs = Date.now()
    const nodes = await this.#sampleAll(isBrief)
    const hasTimedOut = Date.now() - fromMs >= this.#timeoutMs * before
    const timesMs = nodes
      .flatMap(({ status, receivedAtMs = fromMs }) =>
        status ? Math.max(receivedAtMs - fromMs, status.process?.eventLoopDelayMs?.p99 ?? 0) : []
      )
      .sort((a, b) => a - b)
    const usualMs = timesMs[(timesMs.length - 1) >> 1]
    if (usualMs !== undefined) {
      this.#nodesSlowdown = boundedSlowdown((timeoutsPerAnswer * usualMs) / this.#timeoutMs)
    } else if (hasTimedOut) this.#nodesSlowdown = Math.max(this.#nodesSlowdown, silentSlowdown)
    const isIncomplete = hasTimedOut && timesMs.length < nodes.length
    return isIncomplete && this.slowdown() > 1.5 * before ? await this.#sampleAll(isBrief) : nodes
  }

  async #sampleAll(isBrief: boolean): Promise<NodeSample[]> {
    const found = new Map<string, NodeSample>()
    let due = [...this.#clients.keys()]
    while (due.length > 0) {
      const nodes = await Promise.all(
        due.map(id => {
          const absent = this.#absent.get(id)
          const asked = this.#sampleOrPrevious(id, isBrief)
          return absent === undefined ? asked : within(absentMs, asked).then(node => node ?? absent)
        })
      )
      for (const node of nodes) found.set(node.id, node)
      const learnt = this.#follows ? this.#learn(nodes.flatMap(({ status }) => status ?? [])) : []
      due = [...learnt].filter(id => found.get(id)?.status === undefined)
    }
    return [...found.values()]
  }

  #sampleOrPrevious(id: string, isBrief: boolean): Promise<NodeSample> {
    if (this.#staleAfterMs === undefined) return this.#sampleNode(id, isBrief)
    // Always request the full status, because other callers reuse this result.
    const previous = this.#previous.get(id)
    const pending = this.#asking.get(id)
    if (pending !== undefined) return Promise.resolve(previous ?? pending)
    const asked = this.#sampleNode(id, false).then(sample => {
      this.#previous.set(id, sample)
      this.#asking.delete(id)
      return sample
    })
    this.#asking.set(id, asked)
    return previous === undefined
      ? asked
      : within(this.#staleAfterMs, asked).then(sample => sample ?? previous)
  }

  /** Tries all of a node's known addresses in parallel. */
  async #sampleNode(id: string, isBrief: boolean): Promise<NodeSample> {
    const clients = this.#clients.get(id)!
    const sentAtMs = Date.now()
    try {
      const asked = clients.map(async client => ({ client, status: await client.status(isBrief) }))
      const { client, status } = await Promise.any(asked)
      clients.unshift(...clients.splice(clients.indexOf(client), 1))
      return {
        id,
        controlAddress: client.address,
        status,
        error: undefined,
        sentAtMs,
        receivedAtMs: Date.now()
      }
    } catch (all) {
      const [error] = (all as AggregateError).errors
      const code = error instanceof RingsetError ? error.code : 'INTERNAL'
      const place = { id, controlAddress: clients[0]!.address }
      const fault = error?.facts?.fault
      return { ...place, status: undefined, error: code, ...(fault && { fault }) }
    }
  }

  /**
   * Reads the table from the node that was most up to date in the last sample. Returns undefined if
   * no node had a table, or if that node does not respond.
   * @param epoch the call waits up to `waitMs` for a table newer than this epoch.
   */
  async tableOfNewest(epoch = 0, waitMs = 0): Promise<RoutingTable | undefined> {
    const client = this.#clients.get(this.#newest ?? '')?.[0]
    return client?.tableAfter(epoch, waitMs).catch(() => undefined)
  }

  /**
   * If this object has changed the routing table, waits until each node that responds has the
   * change. Otherwise the next command of a script could see the state from before the change.
   * Returns the nodes that did not receive it in time.
   */
  async awaitChanges(): Promise<string[]> {
    if (!this.#hasChangedTable) return []
    this.#hasChangedTable = false
    const { nodes, table } = await this.sample({ isFresh: true, isBrief: true })
    const epoch = table?.epoch ?? 0
    const untilMs = performance.now() + spreadMs * this.slowdown()
    const waits = nodes.map(async ({ id, status }) => {
      if (status === undefined || status.epoch >= epoch) return []
      while (performance.now() < untilMs) {
        const own = await this.node(id)
          .tableAfter(epoch - 1, tableWaitMs)
          .catch(() => undefined)
        if (own === undefined) break
        if (own.epoch >= epoch) return []
      }
      return [id]
    })
    return (await Promise.all(waits)).flat()
  }

  /** Returns the first response from any node. If all nodes fail, throws the last error. */
  async any<T>(
    ask: (client: ControlClient) => Promise<T>,
    timeoutsMax = Number.POSITIVE_INFINITY
  ): Promise<T> {
    let timeouts = 0
    let last: unknown = new RingsetError('UNREACHABLE', 'the cluster has no nodes')
    for (const client of new Set([this.#preferred ?? [], ...this.#clients.values()].flat())) {
      try {
        return await ask(client)
      } catch (error) {
        if (await isDueToIsolation(error, client)) {
          this.#avoidIsolated((await this.sample()).nodes.flatMap(({ status }) => status ?? []))
          if (this.#preferred !== undefined) return await ask(this.#preferred)
        }
        if (!worthAnother(error)) throw error
        if ((error as RingsetError).code === 'TIMEOUT' && ++timeouts >= timeoutsMax) throw error
        last = error
      }
    }
    throw last
  }

  #avoidIsolated(reports: readonly NodeStatus[]): void {
    const connected = reports.some(isIsolated) ? reports.find(one => !isIsolated(one)) : undefined
    this.#preferred = connected && this.#clients.get(connected.nodeId)?.[0]
  }

  close(): void {
    for (const client of [...this.#clients.values()].flat()) client.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

const isIsolated = ({ metrics }: NodeStatus): boolean => metrics.node_isolated === 1

/** An isolated node reports sets as down, although the majority may be serving. */
async function isDueToIsolation(error: unknown, client: ControlClient): Promise<boolean> {
  const code = error instanceof RingsetError && error.code
  if (code !== 'NO_LEADER' && code !== 'SET_UNAVAILABLE') return false
  return await client.status().then(isIsolated, () => false)
}

/** Whether another node may succeed after this error. */
function worthAnother(error: unknown): boolean {
  if (!(error instanceof RingsetError)) return false
  const passing: readonly ErrorCode[] = [
    'UNREACHABLE',
    'TIMEOUT',
    'CANCELLED',
    'NO_TABLE',
    'UNSUPPORTED',
    'UNAUTHENTICATED',
    'WRONG_PORT',
    'WRONG_NODE'
  ]
  return passing.includes(error.code)
}

/**
 * The responsive nodes, plus unresponsive nodes that still belong to the cluster. Configurations
 * may still list a node that has left. The table is authoritative for nodes with replicas. For
 * nodes with only gateways, logics or entry points, the configuration of the most recently started
 * process decides.
 */
function presentNodes(nodes: readonly NodeSample[], table: RoutingTable): NodeSample[] {
  const [youngest] = nodes
    .flatMap(({ status }) => status ?? [])
    .sort((a, b) => a.uptimeMs - b.uptimeMs)
  if (youngest === undefined) return [...nodes]
  const stateless = youngest.nodes.flatMap(({ id, hasReplicas }) => (hasReplicas ? [] : id))
  const expected = new Set([...nodesInUse(table).keys(), ...stateless])
  const present = nodes.filter(({ id, status }) => expected.delete(id) || status !== undefined)
  const unknown = { controlAddress: '', status: undefined, error: 'NODE_UNKNOWN' } as const
  return [...present, ...[...expected].map(id => ({ id, ...unknown }))]
}
