import type { RingsetError } from '@ringset/base'
import * as rules from '@ringset/protocol/arguments'
import type { Sent } from '../../client/api.ts'
import { pipeline, type Source } from '../../client/sending/pipeline.ts'
import type { AppendOptions } from '../append.ts'
import { type BackendCallOptions, backendCallOptions } from './call.ts'

/** A larger buffer could reach the route client's limit for one set, which fails the stream. */
const readAheadMax = 20_000
const readAheadRule = rules.optional(rules.integer(1, readAheadMax))

/** The result of one message of `appendAll`. */
export type AppendResult =
  | { readonly message: AppendOptions; readonly sent: Sent; readonly error?: undefined }
  | { readonly message: AppendOptions; readonly sent?: undefined; readonly error: RingsetError }

/** The options of `appendAll`. `timeoutMs` applies to each message. */
export interface AppendAllOptions extends BackendCallOptions {
  /**
   * If true, sending continues after a message fails. If you resend the failed message, it is
   * stored after the messages that followed it.
   */
  readonly continueOnError?: boolean | undefined
  /**
   * The most messages that are read from the source but not yielded yet, up to 20,000. While one
   * message waits for its set, this many later ones are sent. Default: 1,000.
   */
  readonly readAhead?: number | undefined
}

/**
 * The result of `appendAll`. Iterate over it to get each message's result, or await it to get the
 * count. Awaiting rejects with the first error. Nothing is sent until you do one or the other.
 */
export type AppendStream = AsyncIterableIterator<AppendResult> & PromiseLike<number>

type OnFailure = (error: unknown) => void

/**
 * See `LogicClient.appendAll`.
 *
 * A router stores a message only after the predecessor that it references. So nothing overtakes a
 * failed message, provided that its successors are aborted before they are resent without that
 * reference.
 * @param append sends one message. For the reason above, it must call `onFailure` synchronously.
 */
export function appendStream(
  messages: Source<AppendOptions>,
  { continueOnError = false, readAhead, ...options }: AppendAllOptions,
  closed: AbortSignal,
  append: (
    message: AppendOptions,
    options: BackendCallOptions,
    onFailure?: OnFailure
  ) => Promise<Sent>
): AppendStream {
  const { signal, ...each } = backendCallOptions(options, 'appendAll.options')
  readAheadRule(readAhead, 'appendAll.options.readAhead')
  rules.flag(continueOnError, 'appendAll.options.continueOnError')
  const send = async (
    message: AppendOptions,
    signal: AbortSignal,
    halt: OnFailure
  ): Promise<AppendResult> => {
    const onFailure = continueOnError ? undefined : halt
    try {
      return { message, sent: await append(message, { ...each, signal }, onFailure) }
    } catch (error) {
      // The call may have failed before sending any request.
      onFailure?.(error)
      return { message, error: error as RingsetError }
    }
  }
  const results = pipeline('appendAll.messages', messages, send, [signal, closed], readAhead)
  let drained: Promise<number> | undefined
  const then: AppendStream['then'] = (resolve, reject) => {
    drained ??= drain(results)
    return drained.then(resolve, reject)
  }
  return Object.assign(results, { then })
}

async function drain(results: AsyncIterable<AppendResult>): Promise<number> {
  let count = 0
  let firstError: RingsetError | undefined
  for await (const { error } of results) {
    count++
    firstError ??= error
  }
  if (firstError) throw firstError
  return count
}
