import { expect, it } from 'vitest'
import { untilTwoHave } from './store-watch.ts'

const hangs = () => new Promise(() => {})

it('confirms an upload when a second filer has it, although the third hangs', async () => {
  let refusals = 3
  const late = async () => refusals-- > 0 && Promise.reject(new Error('404'))
  const filers = { own: async () => {}, late, hangs }
  await untilTwoHave(Object.keys(filers), host => filers[host]())
  expect(refusals).toBe(-1)
})

it('fails an upload that only one filer has', async () => {
  const deadline = new AbortController()
  const lacks = async () => {
    deadline.abort()
    throw new Error('404')
  }
  const filers = { own: async () => {}, hangs, lacks }
  await expect(
    untilTwoHave(Object.keys(filers), host => filers[host](), deadline.signal)
  ).rejects.toMatchObject({ code: 'FILE_STORE_FAILED' })
})
