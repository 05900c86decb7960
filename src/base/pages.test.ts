import { describe, expect, it } from 'vitest'
import { pagesAfter, pagesOf } from './pages.ts'

/** The cursors with which a list is read, if its pages have these values of `next`. */
async function cursorsOf(first: unknown, nexts: unknown[]): Promise<unknown[]> {
  const pages = pagesAfter(async after => ({ after, next: nexts.shift() }), first)
  return await Array.fromAsync(pages, ({ after }) => after)
}

describe('pagesAfter', () => {
  it.each([undefined, '', 0])('reads a list that begins and ends with %j', async marker => {
    expect(await cursorsOf(marker, ['a', 'b', marker, 'c'])).toEqual([marker, 'a', 'b'])
  })

  it('resumes at a cursor, and ends when `next` is missing', async () => {
    expect(await cursorsOf(7, [9, undefined, 11])).toEqual([7, 9])
  })

  it('continues after an empty key in a list that begins without a cursor', async () => {
    expect(await cursorsOf(undefined, ['', 'a'])).toEqual([undefined, '', 'a'])
  })

  it('does not read ahead', async () => {
    let reads = 0
    for await (const { next } of pagesAfter(async () => ({ next: ++reads }), 0)) {
      if (next === 2) break
    }
    expect(reads).toBe(2)
  })
})

describe('pagesOf', () => {
  it.each([undefined, ''])('ends with the token %j', async last => {
    const tokens = ['a', last, 'b']
    const pages = pagesOf(async request => ({ ...request, nextPageToken: tokens.shift() }))
    expect(await Array.fromAsync(pages, ({ pageToken }) => pageToken)).toEqual([undefined, 'a'])
  })
})
