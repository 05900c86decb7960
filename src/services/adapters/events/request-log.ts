import { backoffMs, type Instruments } from '@ringset/base'
import { pause, within } from '@ringset/base/async'
import { requestTypesOf, type SinkConfig } from '@ringset/control/config'
import { FailureLog } from '@ringset/net'
import type { RecordRequest } from '@ringset/protocol/features'
import { findTenant, type Tenants } from '@ringset/routing-table'
import type { PublicEvent } from '../../foundation/events/event-format.ts'
import { reasonOf } from './exporter.ts'
import type { Sink } from './sink.ts'

/** The maximum number of queued records per sink and node. Any more are dropped and counted. */
const waitingMax = 20_000
/** Records are collected for this long, unless they fill a batch. */
const collectMs = 1_000
const retryMaxMs = 10_000
/** A stopping node tries for this long to deliver the last records. */
const lastRecordsMs = 1_000

export interface RequestLogPorts extends Instruments {
  readonly nodeId: string
  readonly bootId: number
  tenants(): Tenants | undefined
  /** Whether delivery to a sink is paused. Its records stay queued. */
  isPaused(sinkId: string): boolean
}

interface Output {
  readonly config: SinkConfig
  readonly types: readonly string[]
  readonly waiting: PublicEvent[]
  /**
   * Aborting cancels the delays; the output then stops on its next failure or once its queue is
   * empty.
   */
  readonly stopped: AbortController
  isOpen: boolean
  done: Promise<void> | undefined
}

/**
 * Passes the finished requests of one node to the sinks that ask for them. The records wait in
 * memory, in a bounded queue for each sink, so a request never waits for a sink. The replicated
 * journal is not used, because it would turn each read into a write, and could not log a request to
 * an unavailable set.
 */
export class RequestLog {
  readonly #ports: RequestLogPorts
  readonly #failures: FailureLog
  readonly #outputs = new Set<Output>()
  #count = 0

  constructor(ports: RequestLogPorts) {
    this.#ports = ports
    this.#failures = new FailureLog(ports.log, 'request_log_failed')
  }

  readonly record: RecordRequest = record => {
    if (this.#outputs.size === 0) return
    const { type, durationMs, ...facts } = record
    const { nodeId: node, bootId, clock, metrics } = this.#ports
    const event = {
      id: `request-${bootId}-${++this.#count}`,
      type,
      timestamp: new Date(clock.wallMs()).toISOString(),
      data: { ...facts, durationMs: Math.round(durationMs * 10) / 10, node }
    } as PublicEvent
    // A tenant's API key has no uid, so attribute its calls to the tenant's prefix.
    const owner = facts.uid ?? findTenant(this.#ports.tenants(), facts.tenant ?? '')?.prefix
    for (const { config, types, waiting } of this.#outputs) {
      const { prefixes } = config
      if (!types.includes(type)) continue
      if (prefixes.length > 0 && !prefixes.some(prefix => owner?.startsWith(prefix))) continue
      if (waiting.length < waitingMax) waiting.push(event)
      else metrics.count('request_log_dropped_total')
    }
  }

  /** Begins to deliver to a sink. Returns a function that stops delivery immediately. */
  add(config: SinkConfig, sink: Sink): () => void {
    const types = requestTypesOf(config)
    const stopped = new AbortController()
    const output: Output = { config, types, waiting: [], stopped, isOpen: true, done: undefined }
    this.#outputs.add(output)
    output.done = this.#deliver(output, sink)
    return () => {
      output.isOpen = false
      stopped.abort()
      this.#outputs.delete(output)
    }
  }

  /** Delivers the waiting records, for at most a second. */
  async flush(): Promise<void> {
    const outputs = [...this.#outputs]
    for (const { stopped } of outputs) stopped.abort()
    if (outputs.length > 0) await within(lastRecordsMs, Promise.all(outputs.map(one => one.done)))
  }

  async #deliver(output: Output, sink: Sink): Promise<void> {
    const { config, waiting } = output
    const { signal } = output.stopped
    for (let failures = 0; output.isOpen;) {
      const isPaused = (): boolean => this.#ports.isPaused(config.id)
      if (waiting.length < config.batchEvents || isPaused()) await pause(collectMs, signal)
      if (!output.isOpen || waiting.length === 0 || isPaused()) {
        if (signal.aborted) return
        continue
      }
      const batch = waiting.slice(0, config.batchEvents)
      try {
        await sink.log!(batch)
        waiting.splice(0, batch.length)
        this.#ports.metrics.count('request_log_records_total', batch.length)
        failures = 0
      } catch (error) {
        if (signal.aborted) return
        this.#failures.warn(config.id, { sink: config.id, reason: reasonOf(error) })
        // If the queue is full, drop this batch. The receiver may be refusing only its content.
        if (waiting.length >= waitingMax) {
          waiting.splice(0, batch.length)
          this.#ports.metrics.count('request_log_dropped_total', batch.length)
        }
        await pause(backoffMs(failures++, collectMs, retryMaxMs), signal)
      }
    }
  }
}
