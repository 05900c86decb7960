import { invalid } from '@ringset/core/protocol/arguments.ts'
import { aborted } from '../client-ended.ts'
import { onAbort } from '../promises.ts'

/** Limit of messages whose result the application has not taken yet. */
const openMax = 1_000

export type Source<T> = Iterable<T> | AsyncIterable<T>

/**
 * Sends the items of a source concurrently, and yields their results in order. It reads at most
 * `openMax` items ahead. Results do not wait for the source, because a queue may deliver more only
 * after earlier items were acknowledged.
 *
 * After an abort or an error of the source, it yields the results of the items that it has sent,
 * and then throws.
 * @param name of the source, for errors.
 * @param send must not reject.
 */
export function pipeline<T, R>(
  name: string,
  source: Source<T>,
  send: (item: T) => Promise<R>,
  signal: AbortSignal | undefined
): AsyncGenerator<R, undefined> {
  const given = source as Partial<Iterable<T> & AsyncIterable<T>> | undefined
  if (!given?.[Symbol.asyncIterator] && !given?.[Symbol.iterator]) {
    throw invalid(name, 'an iterable of messages', source)
  }
  return results(source, send, signal)
}

async function* results<T, R>(
  source: Source<T>,
  send: (item: T) => Promise<R>,
  signal: AbortSignal | undefined
): AsyncGenerator<R, undefined> {
  if (signal?.aborted) throw aborted(signal)
  const open: Promise<R>[] = []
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
  const read = async (): Promise<void> => {
    for await (const item of source) {
      if (outcome) return
      open.push(send(item))
      wake()
      if (open.length >= openMax) await change()
      if (outcome) return
    }
  }
  const unwatch = onAbort(signal, error => end({ error }))
  read().then(
    () => end({}),
    error => end({ error })
  )
  try {
    while (open.length > 0 || !outcome) {
      if (open.length === 0) await change()
      else {
        yield await open[0]!
        void open.shift()
        wake()
      }
    }
    if ('error' in outcome) throw outcome.error
    return undefined
  } finally {
    end({})
    unwatch()
  }
}
