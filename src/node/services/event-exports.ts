import { isDeepStrictEqual } from 'node:util'
import { assert, RingsetError } from '@ringset/base'
import { archiveSinkType, requestTypesOf, type SinkConfig, sinksOf } from '@ringset/control/config'
import { isProduction, mustBeProduction } from '@ringset/routing-table'
import {
  type Attempt,
  Exporter,
  RequestLog,
  reasonOf,
  type Sink,
  testEvent,
  UnreadReminders
} from '@ringset/services/events'
import { largestEventBytes } from '@ringset/services/foundation'
import type { NodeContext } from '#host/node-context.ts'
import type { NodeParts } from '../node-parts.ts'
import { isSinkPaused } from './paused-sinks.ts'

/** The number of successful attempts kept for each sink. As many failed attempts are kept too. */
const keptAttempts = 50

/** The sink test timeout, which is shorter than the control call's timeout. */
const testMs = 6_000

/** Delivery statistics for one sink since the node started. */
interface SinkRecord {
  events: number
  failures: number
  readonly succeeded: Attempt[]
  readonly failed: Attempt[]
}

function isPaused({ config, keeper }: Pick<NodeParts, 'config' | 'keeper'>, id: string): boolean {
  const { table } = keeper.view()
  return !isProduction(table) || isSinkPaused(config, table, id)
}

/** Creates the request log of a node. It delivers nothing until `EventExports` has started. */
export function openRequestLog(
  parts: Pick<NodeParts, 'config' | 'keeper' | 'node' | 'bootId' | 'clock' | 'log' | 'metrics'>
): RequestLog {
  return new RequestLog({
    ...parts,
    nodeId: parts.node.id,
    tenants: () => parts.keeper.view().table,
    isPaused: id => isPaused(parts, id)
  })
}

/**
 * A node's exporters: one for each sink and each set for which the node has a logic. It also
 * connects the request log of the node to its sinks.
 */
export class EventExports {
  readonly records = new Map<string, SinkRecord>()
  readonly #parts: NodeParts
  readonly #running = new Set<{ config: SinkConfig; stop(): void }>()
  readonly #node: NodeContext
  #isClosed = false

  constructor(parts: NodeParts, node: NodeContext) {
    this.#node = node
    this.#parts = parts
  }

  async start(): Promise<void> {
    const { node, log, settings } = this.#parts
    const sets = [...new Set(node.roles.flatMap(role => (role.role === 'logic' ? [role.set] : [])))]
    const hasRequests = node.roles.some(({ role }) => role !== 'router' && role !== 'arbiter')
    if (!hasRequests) return
    let updated = this.#update(sets)
    await updated
    settings.watch(() => {
      updated = updated
        .then(() => this.#update(sets))
        .catch(error => log.error('sinks_failed', { error }))
    })
  }

  /** Starts and stops exporters until they match the settings. */
  async #update(sets: readonly string[]): Promise<void> {
    const wanted = sinksOf(this.#parts.config).filter(
      config => sets.length > 0 || requestTypesOf(config).length > 0
    )
    this.#stopExcept(wanted)
    for (const config of wanted.filter(({ id }) => !this.records.has(id))) {
      const sink = await this.#open(config)
      // Give the request log its own connection, so that its failures cannot close the exporters'
      // connection.
      const logSink = requestTypesOf(config).length > 0 ? await this.#open(config) : undefined
      const close = () => Promise.all([sink.close(), logSink?.close()])
      if (this.#isClosed) return void (await close())
      const record: SinkRecord = { events: 0, failures: 0, succeeded: [], failed: [] }
      this.records.set(config.id, record)
      const exporters = sets.map(id => this.#export(id, config, sink, record))
      const stopLog = logSink && this.#parts.requestLog.add(config, logSink)
      const stop = (): void => {
        for (const exporter of exporters) exporter.stop()
        stopLog?.()
        close().catch(() => {})
      }
      this.#running.add({ config, stop })
    }
  }

  #export(setId: string, sinkConfig: SinkConfig, sink: Sink, record: SinkRecord): Exporter {
    const { bootId, log, keeper, clock } = this.#parts
    const { id, unreadAfterMs: delayMs } = sinkConfig
    const reminders = new UnreadReminders({
      delayMs,
      wallMs: () => clock.wallMs(),
      setOf: uid => keeper.view().owner(keeper.view().slotOf(uid))?.setId ?? '',
      check: (uid, request) => this.#node.call(uid, 'UNREAD_CHECK', request)
    })
    return new Exporter({
      setId,
      bootId,
      config: sinkConfig,
      sink,
      log,
      call: this.#node.callSet,
      reminders: delayMs > 0 ? reminders : undefined,
      isPaused: () => isPaused(this.#parts, id),
      check: () => this.#check(sink),
      onAttempt: attempt => addAttempt(record, attempt)
    })
  }

  #stopExcept(wanted: readonly SinkConfig[]): void {
    for (const running of this.#running) {
      if (wanted.some(config => isDeepStrictEqual(config, running.config))) continue
      running.stop()
      this.#running.delete(running)
      this.records.delete(running.config.id)
    }
  }

  /**
   * Tests a sink over a new connection. Rejects with SINK_UNKNOWN, SINK_FAILED or
   * NOT_IN_PRODUCTION.
   */
  async test(id: string): Promise<string> {
    const { config, node } = this.#parts
    const sinkConfig = sinksOf(config).find(sink => sink.id === id)
    if (sinkConfig === undefined) throw new RingsetError('SINK_UNKNOWN', undefined, { sink: id })
    mustBeProduction(this.#parts.keeper.view().table)
    const timeoutMs = Math.min(sinkConfig.timeoutMs, testMs)
    const sink = await this.#open({ ...sinkConfig, timeoutMs })
    try {
      const answer = sink.test(testEvent({ sink: id, node: node.id }))
      // Prefer the error from the check, because it identifies the cause.
      await Promise.all([this.#check(sink), answer.catch(() => {})])
      return await answer
    } catch (error) {
      throw new RingsetError('SINK_FAILED', reasonOf(error), { sink: id })
    } finally {
      await sink.close()
    }
  }

  /** Does not wait for receivers, because a hanging receiver must not delay node shutdown. */
  close(): void {
    this.#isClosed = true
    this.#stopExcept([])
  }

  #check(sink: Sink): Promise<void> | undefined {
    return sink.check?.(largestEventBytes(this.#parts.config.limits.bodyBytes))
  }

  /** Loads the driver on demand, because its libraries take several megabytes. */
  async #open(config: SinkConfig): Promise<Sink> {
    if (config.type === archiveSinkType.name) {
      const { ArchiveSink } = await import('@ringset/services/events')
      return new ArchiveSink(config, () => this.#parts.keeper.view().table)
    }
    const feature = this.#parts.features.find(
      ({ settings }) => settings?.sinkType?.name === config.type
    )
    assert(feature?.sink, 'the rules of the configuration refuse a sink without a driver')
    return await feature.sink(config, this.#node)
  }
}

function addAttempt(record: SinkRecord, attempt: Attempt): void {
  const hasFailed = attempt.error !== ''
  if (hasFailed) record.failures++
  else record.events += attempt.events
  const kept = hasFailed ? record.failed : record.succeeded
  if (kept.push(attempt) > keptAttempts) kept.shift()
}
