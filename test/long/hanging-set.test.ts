import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { smallNodes, TestCluster, withEntryPoint } from '../support/test-cluster.ts'

let test: TestCluster
/** Names of users, and of groups, in the set that hangs. */
let dead: string[]

beforeAll(async () => {
  test = await TestCluster.start({ nodes: smallNodes(await withEntryPoint(['s1', 's2'])) })
  dead = await test.usersOf('s2', 1_100)
})
afterAll(() => test?.close())

/** Freezes the nodes, and returns a function that lets them continue. */
function freeze(nodeIds: readonly string[]): () => void {
  const signal = (name: NodeJS.Signals): void => {
    for (const id of nodeIds) process.kill(test.pids().get(id)!, name)
  }
  signal('SIGSTOP')
  onTestFinished(() => signal('SIGCONT'))
  return () => signal('SIGCONT')
}

it('a set that hangs stops neither the other messages of a bot, nor a waiting stream', async () => {
  const [bot, own] = (await test.usersOf('s1', 2)) as [string, string]
  const client = test.client(bot)
  const logic = test.logicClient()
  await Promise.all([client.connect(), logic.ready()])
  const thaw = freeze(test.routerNodes('s2'))

  const messages = Array.from({ length: 600 }, (_, i) => {
    const uid = i % 2 === 0 ? dead[i % 20]! : own
    return { uid, to: uid, body: `${i}`, key: `${i}` }
  })
  const results: unknown[] = []
  const consume = async (): Promise<void> => {
    for await (const { sent, error } of logic.appendAll(messages, { waitForSet: true })) {
      results.push(error ?? sent.duplicate)
    }
  }
  const consumed = consume()
  const flood = new AbortController()
  for (const group of dead) client.send({ group }, '.', { signal: flood.signal }).catch(() => {})
  await client.send({ to: own }, 'healthy', { timeoutMs: 15_000 })

  const note = { uid: dead[21]!, to: dead[21]!, body: 'x' }
  await eventually('the outage is known', 30_000, async () => {
    await expect(logic.append(note)).rejects.toMatchObject({ code: 'SET_UNAVAILABLE' })
    return true
  })
  expect(await logic.latest([`p2p/${own}/${own}`])).toMatchObject([{ msgid: 300 }])
  expect(results).toEqual([])
  flood.abort()
  thaw()
  await consumed
  expect(results).toEqual(messages.map(() => false))
})
