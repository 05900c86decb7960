import { searchMessages, withOpenGroups } from '@ringset/sdk/internal/client'
import { expect, test, vi } from 'vitest'
import type { Chat } from '../chat.ts'
import { MessageSearch } from './message-search.ts'

type Call = Parameters<typeof withOpenGroups>[0]

/** A search through the SDK, whose requests wait until the test responds with a cursor. */
function scriptedSearch() {
  const requests: { after: string; respond(next: string): void }[] = []
  const call = ((_kind, { after }: { after: string }, { signal }) =>
    new Promise((resolve, reject) => {
      signal!.onabort = () => reject(new Error('cancelled'))
      const respond = (next: string) =>
        resolve({ results: [], next, isPartial: false, costBytes: 0 })
      requests.push({ after, respond })
    })) as (...given: [string, { after: string }, { signal?: AbortSignal }]) => unknown
  const search: Chat['client']['search'] = (words, range = {}, options = {}) => {
    const read = withOpenGroups(call as Call, range, options)
    return searchMessages(read, 'ann', words, range, options.onProgress)
  }
  const chat = { client: { search }, groups: { others: async () => ({ groups: [] }) } }
  const nextRequest = () => vi.waitUntil(() => requests.shift(), { interval: 1, timeout: 30_000 })
  return { search: new MessageSearch(chat as unknown as Chat), nextRequest }
}

test('continues through empty pages, shows its progress, and can be stopped and resumed', async () => {
  const { search, nextRequest } = scriptedSearch()
  const finding = search.find('plan')
  for (let atMs = 100; atMs > 70; atMs--) (await nextRequest()).respond(`${atMs}/0/~`)
  await nextRequest()
  expect(search.state.value).toMatchObject({ isLoading: true, searchedToMs: 71 })

  search.stop()
  await finding
  expect(search.state.value).toMatchObject({ isLoading: false, next: '71/0/~' })
  expect(search.state.value.failure).toBeUndefined()

  const resumed = search.loadMore()
  const { after, respond } = await nextRequest()
  expect(after).toBe('71/0/~')
  respond('')
  await resumed
  expect(search.state.value).toMatchObject({ isLoading: false, next: undefined, messages: [] })
})
