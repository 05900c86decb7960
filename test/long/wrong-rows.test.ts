import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { routerGroup } from '@ringset/node'
import type { RowPage } from '@ringset/raft'
import { expect, it } from 'vitest'
import { openAt } from '../contract/level-harness.ts'
import { eventually } from '../support/eventually.ts'
import { withOneSet } from '../support/one-set.ts'
import type { TestCluster } from '../support/test-cluster.ts'

/** Changes one stored message of a stopped node, removes another, and adds a third. */
async function falsify(cluster: TestCluster, node: string): Promise<string[]> {
  const directory = join(dataFolder(cluster.directory).nodeFolder(node), 'db')
  const clusterNodeIdentity = `${cluster.cluster.config.cluster.name}/${node}`
  const database = await openAt(directory, { clusterNodeIdentity })
  const store = await database.group(routerGroup('s1'))
  const page = await new Promise<RowPage>(done =>
    store.readRange({ after: '', before: 'group', maxBytes: 2 ** 30 }, done)
  )
  const [changed, removed, model] = page.rows.filter(([, value]) => value.includes('old text'))
  const rows = new Map([
    [changed![0], model![1]],
    [removed![0], undefined],
    [`${model![0]}0000`, model![1]]
  ])
  const { applied } = store.recovered
  await new Promise<void>(done => store.write({ rows, applied, sync: true }, done))
  await database.close()
  return [...rows.keys()].sort()
}

const set = withOneSet()

it('finds and repairs wrong rows on a follower and on a leader, under traffic', async () => {
  const { cluster, ringset } = set
  const [ann, bob, eve] = (await cluster.usersOf('s1', 3)) as [string, string, string]
  const client = cluster.client(ann)
  await client.connect()
  const texts = Array.from({ length: 200 }, (_, at) => `old text ${at} ${'.'.repeat(2_000)}`)
  for (const text of texts) await client.send({ to: eve }, text)
  let sent = 0
  let isGoing = true
  const sending = (async () => {
    while (isGoing) expect((await client.send({ to: bob }, 'traffic')).msgid).toBe(++sent)
  })()
  const run = (...words: string[]) => ringset.run(...words)
  const groupOf = async () => (await cluster.status()).sets[0]!.router
  const leadWith = async (node: string) => {
    const replica = (await groupOf()).replicas.find(it => it.node === node)!.id
    await eventually(`${node} leads`, 60_000, async () => {
      return (await run('set', 'replica', 'hand-over', 's1', `--replica=${replica}`)).code === 0
    })
  }
  expect(await run('set', 'replica', 'compare')).toMatchObject({ code: 0 })

  for (const isLeader of [false, true]) {
    const leader = await cluster.leader('s1')
    const wrong = cluster.routerNodes('s1').find(id => id !== leader)!
    await cluster.cluster.stopNode(wrong)
    const keys = await falsify(cluster, wrong)
    await cluster.cluster.startNode(wrong)
    await leadWith(wrong)
    if (!isLeader) await leadWith(leader)

    const found = await run('set', 'replica', 'compare', 's1')
    const nodes = (await groupOf()).replicas.map(({ node }) => node).join(', ')
    expect(found.stdout).toBe(`s1: 3 rows differ on ${nodes}: a majority contradicts ${wrong}\n`)
    expect(found.code).toBe(1)
    const { keptBy } = (await groupOf()).comparison!.lastDiffering!
    const pass = isLeader ? 4 : 2
    const kept = keptBy.flatMap(node => {
      const folder = dataFolder(cluster.directory).nodeFolder(node)
      const text = readFileSync(join(folder, `differing-rows/set-s1-${pass}.jsonl`), 'utf8')
      return text
        .trimEnd()
        .split('\n')
        .map(line => JSON.parse(line).key)
    })
    expect([...new Set(kept)].sort()).toEqual(keys)
    await eventually('another replica leads', 60_000, async () => {
      return (await cluster.leader('s1')) !== wrong
    })
    const replica = (await groupOf()).replicas.find(({ node }) => node === wrong)!.id
    const refused = await run('set', 'replica', 'hand-over', 's1', `--replica=${replica}`)
    expect(refused.stderr).toContain('REPLICA_OUTVOTED')
    await eventually(`${wrong} is rebuilt`, 180_000, async () => {
      return (await groupOf()).comparison!.last!.differingRows === 0
    })
    expect((await run('doctor')).stdout).toMatch(/are\s+equal\s+again/)
    expect((await run('status')).stdout).toContain('The replicas were last compared at')

    await leadWith(wrong)
    const { messages } = await client.history({ to: eve }, { from: 1, limit: 3 })
    expect(messages.map(({ body }) => Buffer.from(body).toString())).toEqual(texts.slice(0, 3))
  }
  isGoing = false
  await sending
}, 600_000)
