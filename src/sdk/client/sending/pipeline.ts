import { invalid } from '@ringset/protocol/arguments'
import { refuseIfAborted } from '../client-ended.ts'
import { onAbort } from '../promises.ts'

/** The default limit on messages whose result the application has not taken yet. */
const defaultOpenMax = 1_000

export type Source<T> = Iterable<T> | AsyncIterable<T>

/**
 * Sends one item, and must not reject. Calling `halt` makes this item the last: later items are
 * aborted immediately, and the pipeline throws the error after this item's result.
 */
type Send<T, R> = (item: T, signal: AbortSignal, halt: (error: unknown) => void) => Promise<R>

/**
 * Sends the items of a source concurrently, and yields their results in order. It reads at most
 * `openMax` items ahead. Results do not wait for the source, because a queue may deliver more only
 * after earlier items were acknowledged.
 *
 * After an abort or an error of the source, it yields the results of the items that it has sent,
 * and then throws. If its consumer stops iterating, it aborts the pending items.
 * @param name the name of the source, for errors.
 */
export function pipeline<T, R>(
  name: string,
  source: Source<T>,
  send: Send<T, R>,
  signals: readonly (AbortSignal | undefined)[],
  openMax = defaultOpenMax
): AsyncGenerator<R, undefined> {
  const given = source as Partial<Iterable<T> & AsyncIterable<T>> | undefined
  if (!given?.[Symbol.asyncIterator] && !given?.[Symbol.iterator]) {
    throw invalid(name, 'an iterable of messages', source)
  }
  return results(source, send, signals, openMax)
}

async function* results<T, R>(
  source: Source<T>,
  send: Send<T, R>,
  signals: readonly (AbortSignal | undefined)[],
  openMax: number
): AsyncGenerator<R, undefined> {
  for (const signal of signals) refuseIfAborted(signal)
  const open: { readonly stop: AbortController; result?: Promise<R> }[] = []
  let outcome: { readonly error?: unknown } | undefined
  // The reader waits only while `open` is full, and this generator only while it is empty.
  let wake = (): void => {}
  const change = () =>
    new Promise<void>(resolve => {
      wake = resolve
    })
  const end = (how: NonNullable<typeof outcome>): void => {
    outcome ??= how
    wake()
  }
  const start = (item: T): void => {
    const entry: (typeof open)[number] = { stop: new AbortController() }
    open.push(entry)
    entry.result = send(item, entry.stop.signal, error => {
      if (entry.stop.signal.aborted) return
      outcome = { error }
      for (const { stop } of open.splice(open.indexOf(entry) + 1)) stop.abort(error)
    })
  }
  const abort = (error?: Error): void => {
    end({ error })
    for (const { stop } of open) stop.abort(error?.cause)
  }
  const read = async (): Promise<void> => {
    for await (const item of source) {
      if (outcome) return
      start(item)
      wake()
      if (open.length >= openMax) await change()
      if (outcome) return
    }
  }
  const unwatch = signals.map(signal => onAbort(signal, abort))
  read().then(
    () => end({}),
    error => end({ error })
  )
  try {
    while (open.length > 0 || !outcome) {
      if (open.length === 0) await change()
      else {
        yield await open[0]!.result!
        open.shift()
        wake()
      }
    }
    if ('error' in outcome) throw outcome.error
    return undefined
  } finally {
    abort()
    for (const stopWatching of unwatch) stopWatching()
  }
}
