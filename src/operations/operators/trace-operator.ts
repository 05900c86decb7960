import { RingsetError } from '@ringset/base'
import type { ClusterControl, ClusterSample, TraceEvent } from '@ringset/control/interface'

export interface UserTrace {
  /** End of the trace, in ms since 1970; 0 if there is none. */
  readonly untilMs: number
  /** The events that the gateways still have, oldest first. */
  readonly events: readonly (TraceEvent & { readonly gateway: string })[]
}

/** Traces a user at all gateways, because the user may connect to any of them. */
export class TraceOperator {
  readonly #control: ClusterControl
  readonly #nodes: readonly string[]

  constructor(control: ClusterControl, { nodes }: ClusterSample) {
    this.#control = control
    this.#nodes = nodes.flatMap(({ id, status }) => (status?.transfers.length ? id : []))
  }

  /**
   * Starts or stops a trace. Throws BAD_UID, OVERLOADED, NO_GATEWAY.
   * @param forMs how long to trace the user, or 0 to stop.
   */
  async set(uid: string, forMs: number): Promise<void> {
    if (this.#nodes.length === 0) throw new RingsetError('NO_GATEWAY', 'no gateway is responding')
    await Promise.all(this.#nodes.map(id => this.#control.node(id).calls.setTrace({ uid, forMs })))
  }

  /** Reads the trace, and enables it on any gateways that started after it began. */
  async read(uid: string): Promise<UserTrace> {
    const read = async (id: string) => {
      const { calls } = this.#control.node(id)
      const { gateways } = await calls.readTrace({ uid }).catch(() => ({ gateways: [] }))
      return gateways.map(trace => ({ ...trace, calls }))
    }
    const traces = (await Promise.all(this.#nodes.map(read))).flat()
    const untilMs = Math.max(0, ...traces.map(trace => trace.untilMs))
    const forMs = untilMs - Date.now()
    for (const { calls } of forMs > 0 ? traces.filter(trace => trace.untilMs === 0) : []) {
      await calls.setTrace({ uid, forMs }).catch(() => {})
    }
    const events = traces.flatMap(({ gateway, events }) =>
      events.map(event => ({ ...event, gateway }))
    )
    return { untilMs, events: events.sort((a, b) => a.atMs - b.atMs) }
  }
}
