import type { RingsetError } from '../../../base/errors.ts'
import type { BasicClient, CallOptions, Draft, DraftResult } from '../api.ts'
import { invalid } from '../arguments.ts'
import { callOptions } from '../client-arguments.ts'

/** Limit of messages without a result. Sessions send up to 32 of them at the same time. */
const openMax = 1_000

type Drafts = Iterable<Draft> | AsyncIterable<Draft>

/** See `Client.sendAll`. */
export function sendAll(
  client: Pick<BasicClient, 'send'>,
  drafts: Drafts,
  options: CallOptions
): AsyncGenerator<DraftResult, undefined> {
  const given = drafts as Partial<Iterable<Draft> & AsyncIterable<Draft>> | undefined
  if (!given?.[Symbol.asyncIterator] && !given?.[Symbol.iterator]) {
    throw invalid('sendAll.drafts', 'an iterable of { to, body }', drafts)
  }
  return results(client, drafts, callOptions(options, 'sendAll.options'))
}

async function* results(
  client: Pick<BasicClient, 'send'>,
  drafts: Drafts,
  options: CallOptions
): AsyncGenerator<DraftResult, undefined> {
  const open: Promise<DraftResult>[] = []
  for await (const draft of drafts) {
    const { body, key, type, ...recipient } = draft
    open.push(
      client.send(recipient, body, { ...options, key, type }).then(
        sent => ({ draft, sent }),
        (error: RingsetError) => ({ draft, error })
      )
    )
    if (open.length >= openMax) yield await open.shift()!
  }
  for (const result of open) yield await result
  return undefined
}
