import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from '@ringset/sdk/client'
import { LogicClient } from '@ringset/sdk/internal/backend'
import { startTestCluster, type TestCluster } from '@ringset/sdk/testing'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { pythonConsole } from '../support/python.ts'
import { builtProgram, smallNodes, withEntryPoint } from '../support/test-cluster.ts'

const uids = Array.from({ length: 1_000 }, (_, i) => `user-${i}`)
const batch = Array.from({ length: 256 }, (_, i) => i + 1)

let folder: string
let cluster: TestCluster
let logic: LogicClient
let python: ReturnType<typeof pythonConsole>
/** The users of s2. */
let ofSecond: string[]

const replayInPython = (uid: string) =>
  python.evaluate(
    `[(await logic.append("${uid}", "p2p/${uid}/${uid}", "x", key=str(i))).msgid for i in range(1, 257)]`
  )

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ringset-config-'))
  const whole = await withEntryPoint(['s1', 's2'])
  const config = join(folder, 'small.yaml')
  writeFileSync(config, JSON.stringify({ ...whole, nodes: smallNodes(whole) }))
  cluster = await startTestCluster({ program: builtProgram, config })
  logic = new LogicClient({ ...cluster.backend, deadlineMs: 60_000 })
  python = pythonConsole(cluster.backend.credentialFile, cluster.backend.addresses)
  const routes = await Promise.all(uids.map(uid => logic.route(uid)))
  ofSecond = uids.filter((_, i) => routes[i]!.set === 's2')
})
afterAll(async () => {
  await Promise.all([logic?.close(), python?.close()])
  await cluster?.[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true, force: true })
  expect(existsSync(cluster.backend.credentialFile)).toBe(false)
})

it('the test helper explains why a cluster does not start', async () => {
  await expect(startTestCluster({ program: '/none' })).rejects.toThrow('RINGSET_PROGRAM')
  const config = join(folder, 'missing.yaml')
  await expect(startTestCluster({ program: builtProgram, config })).rejects.toThrow(config)
})

it('a key of a user outlasts 256 newer keys', async () => {
  const uid = ofSecond[1]!
  const user = await connect({ entry: cluster.entry!, user: uid })
  onTestFinished(() => user.close())
  await user.send({ to: uid }, 'x', { key: 'first' })
  await Promise.all(batch.map(key => logic.append({ uid, to: uid, body: 'x', key: `${key}` })))
  expect(await user.send({ to: uid }, 'x', { key: 'first' })).toMatchObject({ msgid: 1 })
})

it('both clients look up 1,000 users with a few requests', async () => {
  const { requests } = logic.counters
  expect((await logic.lookup(uids)).filter(({ error }) => error)).toEqual([])
  expect(logic.counters.requests - requests).toBeLessThanOrEqual(6)
  expect(await python.evaluate(`len((await logic.lookup(${JSON.stringify(uids)})).answers)`)).toBe(
    1_000
  )
  expect(await python.evaluate('logic.counters.requests')).toBeLessThanOrEqual(6)
})

it('both clients answer the rest of a batch while a set is down', async () => {
  expect(await replayInPython(ofSecond[0]!)).toEqual(batch)
  const killed = await cluster.killLeader('s2')
  const [users, errors] = await Promise.all([
    logic.lookup(uids, { timeoutMs: 5_000 }),
    python.evaluate(`list((await logic.lookup(${JSON.stringify(uids)}, timeout_s=5)).errors)`)
  ])
  expect(users.filter(({ error }) => error).map(({ uid }) => uid)).toEqual(ofSecond)
  expect(errors).toEqual(ofSecond)
  await cluster.run('node', 'start', killed)
})

it('each method of the Python clients obeys timeout_s', async () => {
  const calls = {
    append: '"a", "p2p/a/b", "x", ',
    latest: '["p2p/a/b"], ',
    lookup: '["a"], ',
    ready: '',
    route: '"a", ',
    sequence: '"a", ',
    serve: '{"ping": print}, '
  }
  for (const kind of ['await LogicClient', 'BlockingLogicClient']) {
    const methods = await python.evaluate<string[]>(`dir(${kind.replace('await ', '')})`)
    expect(methods.filter(name => !/^(_|close|counters)/.test(name))).toEqual(Object.keys(calls))
    for (const [method, given] of Object.entries(calls)) {
      const call = `${kind}(["127.0.0.1:1"], credential, timeout_s=600).${method}(${given}timeout_s=0.02)`
      const { code } = await python.evaluate<{ code: string }>(call)
      expect(code, call).toMatch(/^(UNREACHABLE|NO_TABLE)$/)
    }
  }
})

it('a Python client that slept through the removal of its only set replays its keys', async () => {
  await python.close()
  python = pythonConsole(cluster.backend.credentialFile, [cluster.backend.addresses[1]!])
  const pid = await python.evaluate<number>('__import__("os").getpid()')
  process.kill(pid, 'SIGSTOP')
  await cluster.run('set', 'remove', '--yes', 's2').finally(() => process.kill(pid, 'SIGCONT'))
  expect(await replayInPython(ofSecond[0]!)).toEqual(batch)
})
