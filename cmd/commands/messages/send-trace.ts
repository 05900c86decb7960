import { waitUntil } from '@ringset/base/async'
import { readCredential } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import { type Hop, HopTrace, preciseWallMs } from '@ringset/net'
import { credentialFileOf, sampleOf, type TargetOptions } from '@ringset/operations/cli'
import { formerTable } from '@ringset/operations/operators'
import { clean, note, print } from '@ringset/operations/terminal'
import { parseSession } from '@ringset/protocol'
import type { RoutingTable } from '@ringset/routing-table'
import { compileTable, encodeTable } from '@ringset/routing-table/codec'
import { type AppendOptions, BackendCalls, NodeLinks } from '@ringset/sdk/internal/backend'
import type { Sent } from '@ringset/sdk/internal/client'
import { arrivalText } from '../../output/table-changes.ts'

const traceMs = 60_000
/**
 * Copies and deliveries follow the acknowledgement. The trace ends once no hop has been added for
 * this long.
 */
const quietMs = 200
const afterwardsMs = 2_000

/** Traces the packet hops of one session, across all nodes and this process. */
export class SendTrace {
  readonly #control: ClusterControl
  readonly #session: string
  readonly #own: HopTrace
  #nodes: string[] = []

  constructor(control: ClusterControl, session: string) {
    this.#control = control
    this.#session = session
    this.#own = new HopTrace(session)
  }

  async start(): Promise<void> {
    const { nodes } = await sampleOf(this.#control)
    this.#nodes = nodes.flatMap(({ id, status }) => (status ? id : []))
    await this.#read(traceMs)
  }

  /** Ends the trace and returns its hops, oldest first according to the receivers' clocks. */
  async end(): Promise<Hop[]> {
    let count = -1
    const isQuiet = async (): Promise<boolean> => {
      const before = count
      count = (await this.#read(traceMs)).length
      return count === before
    }
    await waitUntil(isQuiet, { timeoutMs: afterwardsMs, intervalMs: quietMs })
    return [...(await this.#read(0)), ...this.#own.hops].sort((a, b) => a.atMs - b.atMs)
  }

  /** Sends as a back end with a stale routing table, from before the last operation. */
  async sendStale(
    options: TargetOptions & { readonly json?: boolean | undefined },
    message: AppendOptions
  ): Promise<Sent> {
    const table = await formerTable(this.#control)
    if (!options.json) note(clean(startText(table, this.#session)))
    const newest = await this.#control.any(node => node.table())
    const addresses = newest.sets.flatMap(({ routers }) => routers.map(({ address }) => address))
    await using links = new NodeLinks(
      {
        addresses: addresses.filter(Boolean),
        credential: readCredential(credentialFileOf(options))
      },
      { table: encodeTable(table), trace: this.#own }
    )
    // A link-level packet may deliver the table before the first response does.
    links.events.on('table', arrival => {
      const { hops } = this.#own
      if (hops.some(hop => hop.table === arrival)) return
      const { from, carriedBy: kind, epoch } = arrival
      const rest = { slotEpoch: 0, term: 0, error: '', leader: '', table: arrival }
      hops.push({ atMs: preciseWallMs(), from, to: 'client/', kind, epoch, ...rest })
    })
    return await new BackendCalls(links).append(message)
  }

  async #read(forMs: number): Promise<Hop[]> {
    const asked = this.#nodes.map(async id => {
      try {
        return (await this.#control.node(id).calls.traceHops({ session: this.#session, forMs }))
          .hops
      } catch (error) {
        this.#nodes = this.#nodes.filter(other => other !== id)
        note(clean(`the trace is missing the hops to ${id}: ${(error as Error).message}`))
        return []
      }
    })
    return (await Promise.all(asked)).flat()
  }
}

function startText(table: RoutingTable, session: string): string {
  const view = compileTable(table)
  const slot = view.slotOf(parseSession(session).routingKey)
  return `a back end with table ${table.epoch} looks for slot ${slot} in set ${view.owner(slot)?.setId}`
}

export function printHops(hops: readonly Hop[]): void {
  const nameOf = (endpoint: string): string =>
    endpoint.startsWith('client/') ? 'back end' : endpoint
  const rows = hops.map(({ atMs, from, to, kind, error }) => [
    `${(atMs - hops[0]!.atMs).toFixed(1)} ms`,
    `${nameOf(from)} → ${nameOf(to)}`,
    error || kind
  ])
  const [time, way, what] = [0, 1, 2].map(i => Math.max(...rows.map(row => row[i]!.length)))
  for (const [i, { epoch, slot, slotEpoch, term, leader, table }] of hops.entries()) {
    const row = rows[i]!
    const stamp = [
      `epoch ${epoch}`,
      slot !== undefined && `slot ${slot}@${slotEpoch}`,
      term > 0 && `term ${term}`
    ]
    const cells = [row[0]!.padStart(time!), row[1]!.padEnd(way!), row[2]!.padEnd(what!)]
    print(clean([...cells, stamp.filter(Boolean).join(', ')].join('  ')))
    const indent = ' '.repeat(time! + 4)
    if (leader !== '') print(clean(`${indent}+ the leader is ${leader}`))
    if (table !== undefined) print(`${indent}+ table ${table.epoch}, ${arrivalText(table)}`)
  }
}
