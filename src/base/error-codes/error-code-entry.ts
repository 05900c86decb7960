/** A system outside the cluster on which user requests depend. */
type Dependency =
  'hook' | 'sign-in-service' | 'file-store' | 'archive' | 'media-server' | 'sms-gateway' | 'handler'

/** Who is responsible for an error. All faults but the caller's count against cluster health. */
export type Fault = 'caller' | 'cluster' | Dependency

/**
 * An error that a ringset process or the SDK can report. The name is the stable contract (`ringset
 * explain NAME`). The number travels in packets and is never reused. Texts may change.
 *
 * `outcome` tells the caller what happened: `not-done` = the request certainly had no effect;
 * `unknown` = it may have taken effect, so retry it with the same idempotency id.
 */
export interface ErrorCodeEntry {
  readonly number: number
  readonly outcome: 'not-done' | 'unknown'
  /** Whether the same request, unchanged, may succeed later. */
  readonly retry: boolean
  readonly summary: string
  readonly remedy: string
  readonly fault: Fault
}

/** Defines an error. By default, only a final refusal is the caller's fault. */
export function entry(
  number: number,
  outcome: ErrorCodeEntry['outcome'],
  retry: boolean,
  summary: string,
  remedy: string,
  fault: Fault = outcome === 'not-done' && !retry ? 'caller' : 'cluster'
): ErrorCodeEntry {
  return { number, outcome, retry, summary, remedy, fault }
}

/** Overrides the fault that `entry` derives. */
export function causedBy(fault: Fault, error: ErrorCodeEntry): ErrorCodeEntry {
  return { ...error, fault }
}

/** Defines an error for a request that had no effect, and would fail again if retried unchanged. */
export function refusal(number: number, summary: string, remedy: string): ErrorCodeEntry {
  return entry(number, 'not-done', false, summary, remedy)
}

/** Defines an error for a request that had no effect, but may succeed if retried later. */
export function temporaryRefusal(number: number, summary: string, remedy: string): ErrorCodeEntry {
  return entry(number, 'not-done', true, summary, remedy)
}
