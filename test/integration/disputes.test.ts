import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { routerGroup } from '@ringset/node'
import type { RowPage } from '@ringset/raft'
import { describe, expect, it, onTestFinished } from 'vitest'
import { restoreBackup } from '../../src/operations/backup/restore-backup.ts'
import { openAt } from '../contract/level-harness.ts'
import { eventually } from '../support/eventually.ts'
import { withOneSet } from '../support/one-set.ts'
import { commandsIn, findingOf, runAdvised } from '../support/remedies.ts'
import type { TestCluster } from '../support/test-cluster.ts'

/** Replaces the text of a message on a stopped node, or deletes the message. Returns its key. */
async function tamper(cluster: TestCluster, node: string, text: string, newText?: string) {
  const directory = join(dataFolder(cluster.directory).nodeFolder(node), 'db')
  const clusterNodeIdentity = `${cluster.cluster.config.cluster.name}/${node}`
  await using database = await openAt(directory, { clusterNodeIdentity })
  const store = await database.group(routerGroup('s1'))
  const { rows } = await new Promise<RowPage>(done =>
    store.readRange({ after: '', before: 'group', maxBytes: 2 ** 30 }, done)
  )
  const found = rows.find(([key, row]) => key.includes('/timeline/') && row.includes(text))
  if (found === undefined) throw new Error(`${node} has not stored the message`)
  const [key, row] = found
  const value = newText && Buffer.from(row.toString('latin1').replace(text, newText), 'latin1')
  const write = { rows: new Map([[key, value]]), applied: store.recovered.applied, sync: true }
  await new Promise<void>(done => store.write(write, done))
  return key
}

/** Restarts a node with one of its messages changed or lost. Returns the key of that message. */
async function damage(cluster: TestCluster, node: string, text: string, newText?: string) {
  await cluster.cluster.stopNode(node)
  const key = await tamper(cluster, node, text, newText)
  await cluster.cluster.startNode(node)
  return key
}

/** Returns when every replica has the messages in its database, and not only in its log. */
async function writeNotes({ cluster, ringset }: ReturnType<typeof withOneSet>): Promise<void> {
  const [ann, bob] = (await cluster.usersOf('s1', 2)) as [string, string]
  const logic = cluster.logicClient()
  for (const n of [1, 2, 3, 4]) await logic.append({ uid: ann, to: bob, body: `note ${n}` })
  await eventually('a pass covers all replicas', 60_000, async () => {
    const { code } = await ringset.run('set', 'replica', 'compare', 's1')
    const { comparison } = (await cluster.status()).sets[0]!.router
    return code === 0 && comparison?.last?.covered.length === 3
  })
  // Before it opens a snapshot, a replica writes the rows that it holds in memory.
  for (const node of cluster.routerNodes('s1')) {
    const { calls } = cluster.cluster.node(node)
    const { snapshot } = await calls.openSnapshot({ set: 's1', isLocal: true })
    await calls.closeSnapshot({ snapshot })
  }
}

describe('a backup', () => {
  const set = withOneSet()

  it('reports a dispute, and a message that its leader lacks', async () => {
    const { cluster, ringset } = set
    const work = mkdtempSync(join(tmpdir(), 'ringset-disputed-'))
    onTestFinished(() => rmSync(work, { recursive: true, force: true }))
    const flat = async (...words: string[]) => {
      const { code, stdout, stderr } = await ringset.run(...words)
      return { code, text: `${stdout} ${stderr}`.replace(/\s+/g, ' ') }
    }
    const warningsOf = async (name: string): Promise<string> => {
      const { configFile } = dataFolder(cluster.directory)
      const folders = { backupDirectory: join(work, name), dataDirectory: join(work, `of-${name}`) }
      return (await restoreBackup({ ...folders, configFile })).warnings.join('\n')
    }
    const compareUntil = (text: string) =>
      eventually(`a pass reports "${text}"`, 60_000, async () => {
        const result = await flat('set', 'replica', 'compare', 's1')
        return result.text.includes(text) && result
      })
    await writeNotes(set)
    const trust = ['set', 'replica', 'compare', 's1', '--trust=1']
    expect((await flat(...trust)).text).toContain('PLAN_UNCONFIRMED')
    expect((await flat(...trust, '--yes')).text).toContain('no dispute')

    // One replica is down in each part, so that no repair can remove the damage before the backup.
    const [wrong, second, third] = cluster.routerNodes('s1') as [string, string, string]
    await cluster.cluster.stopNode(third)
    await damage(cluster, wrong, 'note 2', 'nope 2')
    await compareUntil('differ')
    const dispute = `the rows of set s1 were disputed on ${wrong}, ${second}`
    for (const verb of ['create', 'verify']) {
      const { code, text } = await flat('backup', verb, join(work, 'disputed'))
      expect(text).toContain(dispute)
      expect(code).toBe(0)
    }

    await cluster.cluster.stopNode(wrong)
    const key = await tamper(cluster, third, 'note 3')
    await cluster.cluster.stopNode(second)
    await tamper(cluster, second, 'note 3')
    await Promise.all([second, third].map(node => cluster.cluster.startNode(node)))
    const compared = await compareUntil('are equal')
    expect(compared.text).toContain(`without ${wrong}; the earlier verdict on ${wrong} stands`)
    expect(compared.code).toBe(1)
    const missing = `${JSON.stringify(key)} is missing`
    for (const verb of ['create', 'verify']) {
      const { code, text } = await flat('backup', verb, join(work, 'broken'))
      expect(text).toContain(missing)
      expect(code).toBe(1)
    }
    expect(await warningsOf('broken')).toContain(missing)
    expect(await warningsOf('disputed')).toContain(dispute)
  }, 240_000)
})

describe('a dispute without a majority', () => {
  const set = withOneSet()

  it('is settled by the command that doctor names', async () => {
    const { cluster, ringset } = set
    const groupOf = async () => (await cluster.status()).sets[0]!.router
    await writeNotes(set)
    for (const [at, node] of cluster.routerNodes('s1').entries()) {
      await damage(cluster, node, `note ${at + 1}`)
    }
    await eventually('a pass covers all replicas', 60_000, async () => {
      await ringset.run('set', 'replica', 'compare', 's1')
      const last = (await groupOf()).comparison?.last
      return last?.covered.length === 3 && last.differingRows > 0
    })
    const { leader, replicas } = await groupOf()
    const chosen = replicas.find(({ node }) => node !== leader)!
    const [command] = commandsIn((await findingOf(ringset, 'ReplicasDisagree')).remedy!)
    const filled = command!.replace('SET', 's1').replace('REPLICA', `${chosen.id}`)
    const { stdout } = await runAdvised(ringset, `${filled} --yes`)
    expect(stdout).toContain(`the trusted ${chosen.node}`)
    // The two rebuilds are half a minute apart.
    await findingOf(ringset, 'ReplicaOutvoted')
    await eventually('the chosen replica leads', 60_000, async () => {
      return (await groupOf()).leader === chosen.node
    })
  }, 240_000)
})
