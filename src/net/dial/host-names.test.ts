import type { LookupAddress } from 'node:dns'
import { expect, it } from 'vitest'
import { HostNames } from './host-names.ts'

/** A fake name server that responds only when the test tells it to. */
class Questions {
  readonly open: { answer(found: LookupAddress[]): void; fail(error: Error): void }[] = []
  /** How many times the cached result was used. */
  old = 0
  readonly names = new HostNames(
    () => new Promise((answer, fail) => void this.open.push({ answer, fail }))
  )

  async lookup(): Promise<unknown> {
    const { addresses, isStale } = await this.names.resolve('b.example')
    this.old += Number(isStale)
    return addresses
  }
}

const first = [{ address: '127.0.0.1', family: 4 }]
const second = [{ address: '127.0.0.2', family: 4 }]

it('sends one query for simultaneous requests of a name', async () => {
  const questions = new Questions()
  const found = [questions.lookup(), questions.lookup(), questions.lookup()]
  expect(questions.open).toHaveLength(1)
  questions.open[0]!.answer(first)
  expect(await Promise.all(found)).toEqual([first, first, first])
  const later = questions.lookup()
  questions.open[1]!.answer(second)
  expect(await later).toEqual(second)
  expect(questions.old).toBe(0)
})

it('uses the last result after a timeout or an error', async () => {
  const questions = new Questions()
  const unknown = questions.lookup()
  questions.open[0]!.fail(new Error('EAI_AGAIN'))
  await expect(unknown).rejects.toThrow('EAI_AGAIN')
  const known = questions.lookup()
  questions.open[1]!.answer(first)
  await known
  const late = [questions.lookup(), questions.lookup()]
  expect(questions.old).toBe(0)
  expect(await Promise.all(late)).toEqual([first, first])
  expect(questions.old).toBe(2)
  const failed = questions.lookup()
  expect(questions.open).toHaveLength(3)
  questions.open[2]!.fail(new Error('EAI_AGAIN'))
  expect(await failed).toEqual(first)
  expect(questions.old).toBe(3)
})
