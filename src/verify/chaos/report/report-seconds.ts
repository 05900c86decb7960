import type { MessageSample } from '../../traffic/message-sample.ts'
import { percentiles } from './recovery.ts'

/**
 * One second of a drill. Latencies cover the messages due in that second, and are null if there
 * were none.
 */
export interface SecondRow {
  readonly second: number
  /** Messages that were due. */
  readonly sent: number
  readonly acked: number
  readonly delivered: number
  readonly ackP50Ms: number | null
  readonly ackP99Ms: number | null
  readonly deliveryP99Ms: number | null
}

interface Gathered {
  sent: number
  acked: number
  delivered: number
  readonly ackTook: number[]
  readonly deliveryTook: number[]
}

export function secondRows(
  samples: readonly MessageSample[],
  startMs: number,
  endMs: number
): SecondRow[] {
  const count = Math.max(1, Math.ceil((endMs - startMs) / 1_000))
  const rows = Array.from({ length: count }, (): Gathered => {
    return { sent: 0, acked: 0, delivered: 0, ackTook: [], deliveryTook: [] }
  })
  const rowAt = (atMs: number): Gathered | undefined => rows[Math.floor((atMs - startMs) / 1_000)]
  for (const { dueMs, ackedMs, deliveredMs } of samples) {
    const due = rowAt(dueMs)
    if (due !== undefined) due.sent++
    if (ackedMs > 0) {
      due?.ackTook.push(ackedMs - dueMs)
      const row = rowAt(ackedMs)
      if (row !== undefined) row.acked++
    }
    if (deliveredMs > 0) {
      due?.deliveryTook.push(deliveredMs - dueMs)
      const row = rowAt(deliveredMs)
      if (row !== undefined) row.delivered++
    }
  }
  return rows.map(({ ackTook, deliveryTook, ...row }, second) => {
    const ack = percentiles(ackTook)
    const delivery = percentiles(deliveryTook)
    return {
      second,
      ...row,
      ackP50Ms: ack.count === 0 ? null : ack.p50Ms,
      ackP99Ms: ack.count === 0 ? null : ack.p99Ms,
      deliveryP99Ms: delivery.count === 0 ? null : delivery.p99Ms
    }
  })
}
