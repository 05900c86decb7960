/* What an application meets in its first week with a test cluster. */

import { execFile } from 'node:child_process'
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePorts } from '@ringset/operations/launch'
import { createApiClient, LogicClient } from '@ringset/sdk/backend'
import { connect, type LiveInbox } from '@ringset/sdk/client'
import { startTestCluster, type TestCluster } from '@ringset/sdk/testing'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { certificateFiles, testAuthorities } from '../support/certificates.ts'
import { startOneNode } from '../support/one-node.ts'
import { pythonConsole } from '../support/python.ts'
import { builtProgram, smallNodes, withEntryPoint } from '../support/test-cluster.ts'
import { blocks, readText, root } from '../tidy/files.ts'

let cluster: TestCluster
beforeAll(async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ringset-config-'))
  const whole = await withEntryPoint(['s1'])
  const nodes = smallNodes(whole).sort((a, b) => b.id.localeCompare(a.id))
  const ports = await freePorts(2)
  for (const [i, { roles }] of nodes.entries())
    roles.push({ role: 'api', id: `api${i}`, httpPort: ports[i]! })
  const config = join(folder.path, 'small.yaml')
  writeFileSync(config, JSON.stringify({ ...whole, nodes, entry: { signIn: 'none' } }))
  cluster = await startTestCluster({ program: builtProgram, config })
})
afterAll(() => cluster?.stop())

it('the first call of a logic client creates a group with data', async () => {
  await using logic = new LogicClient(cluster.backend)
  const group = logic.group('order-1', { uid: 'shop' })
  await group.create({ data: { state: 'paid' } })
  expect((await group.info()).data).toEqual({ state: 'paid' })
})

it('a call that the entry point does not offer is told from a wrong URL', async () => {
  const { token } = await createApiClient(cluster.api).issueToken({ uid: 'ann' })
  await using ann = await connect({ entry: cluster.entry!, uid: 'ann', token })
  await expect(ann.request('POST', 'export-user', { body: {} })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    remedy: expect.stringContaining('entry.signIn')
  })
  for (const path of ['/v1', '/chat']) {
    const lost = connect({ entry: cluster.entry + path, uid: 'ann', token, timeoutMs: 3_000 })
    await expect(lost).rejects.toMatchObject({ code: 'NO_ENTRY_POINT' })
  }
})

it("the marketplace guide's badge follows the reads of a group, also beyond its first page", async () => {
  const api = createApiClient(cluster.api)
  const { token } = await api.issueToken({ uid: 'bob' })
  for (const group of ['other', ...Array.from({ length: 52 }, (_, i) => `shop-${i}`)]) {
    await api.createGroup({ group, owner: 'shop', members: ['bob'] })
    await api.sendMessage({ from: 'shop', group, text: 'Paid' })
  }
  await using client = await connect({
    entry: cluster.entry!,
    uid: 'bob',
    token,
    startAt: 'newest'
  })
  const recipe = blocks(readText('docs/build/marketplace.md'), 'js').find(text =>
    text.includes('showBadge')
  )!
  expect(recipe.trim().split('\n')).toHaveLength(3)
  let badge = 0
  const code = `return (async () => {${recipe.replace('order-', 'shop-')}; return inbox})()`
  const inbox: LiveInbox = await new Function('client', 'showBadge', code)(
    client,
    (count: number) => {
      badge = count
    }
  )
  expect(inbox.snapshot).toMatchObject({ hasMore: true, totals: { notified: 52 } })
  // The client holds the second read of a group back.
  for (let round = 0; round < 2; round++) {
    const { msgid } = await api.sendMessage({ from: 'shop', group: 'shop-51', text: 'Sent' })
    await expect.poll(() => inbox.snapshot.items[0]!.latest?.msgid).toBe(msgid)
    client.markRead({ group: 'shop-51' }, msgid)
  }
  await expect.poll(() => badge).toBe(51)
  await api.markRead({ uid: 'bob', group: 'shop-0', msgid: 2 })
  await expect.poll(() => badge).toBe(50)
  await api.updateConversation({
    uid: 'bob',
    group: 'shop-1',
    settings: { pinned: true, notify: 'nothing' }
  })
  await expect.poll(() => [badge, inbox.snapshot.items[0]!.group?.name]).toEqual([49, 'shop-1'])
  const { totals } = inbox.snapshot
  await inbox.loadMore()
  expect(inbox.snapshot).toMatchObject({ hasMore: false, totals, items: { length: 52 } })
  await api.deleteGroup({ group: 'shop-2' })
  await expect.poll(() => [badge, inbox.snapshot.items.length]).toEqual([48, 51])
})

it('the typed client outlives an API server, and bursts to a dead set blame the set', async () => {
  const api = createApiClient(cluster.api)
  await using logic = new LogicClient(cluster.backend)
  const python = pythonConsole(cluster.backend.credentialFile, cluster.backend.addresses)
  onTestFinished(async () => void (await python.close()))
  await Promise.all([api.getKey(), logic.ready(), python.evaluate('await logic.ready()')])
  await cluster.killLeader('s1')
  await expect(
    createApiClient({ url: cluster.api.url, key: 'k', timeoutMs: 1 }).getKey()
  ).rejects.toMatchObject({ code: 'UNREACHABLE' })
  expect(await api.getKey()).toMatchObject({ name: 'tests' })

  await cluster.run('node', 'kill', 'a1')
  const send = () => logic.append({ uid: 'a', to: 'b', body: 'x' }, { timeoutMs: 2_000 })
  const ends = await Promise.all(
    Array.from({ length: 1_000 }, () => send().catch(({ code }) => code))
  )
  const inPython = (client: string) =>
    python.evaluate<string[]>(
      `[e.code for e in await asyncio.gather(*map(lambda c: c.append("a", "p2p/a/b", "x", timeout_s=2), [${client}] * 300), return_exceptions=True)]`
    )
  ends.push(
    ...(await inPython('logic')),
    ...(await inPython('LogicClient(["127.0.0.1:1"], credential)'))
  )
  expect(ends.filter(code => !/^(UNREACHABLE|NO_LEADER|SET_UNAVAILABLE)$/.test(code))).toEqual([])
})

it('the option `ca` adds to the trust of the process, for entry points and gateways', async () => {
  const [first, second] = [certificateFiles('first'), certificateFiles('second')]
  const node = await startOneNode(undefined, { tls: first, entry: { signIn: 'demo' } })
  onTestFinished(() => node.test.close())
  const program = `import { connect } from 'ringset/client'
    const ann = await connect({ entry: process.argv[1], user: 'ann', ca: process.env.CA })
    console.log(ann.gateway)
    await ann.close()`
  const words = ['--input-type=module', '-e', program, `https://127.0.0.1:${node.ports.entry}`]
  for (const [CA, { certificate }] of [
    [testAuthorities[0], second],
    [testAuthorities[1], first]
  ] as const) {
    const env = { ...process.env, CA, NODE_EXTRA_CA_CERTS: certificate }
    const { stdout } = await promisify(execFile)(process.execPath, words, { env, cwd: root })
    expect(stdout).toMatch(/^(tls|wss):/)
  }
})
