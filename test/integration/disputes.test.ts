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

/** Deletes the message with this text on a stopped node. Returns its key. */
async function deleteMessage(cluster: TestCluster, node: string, text: string) {
  const directory = join(dataFolder(cluster.directory).nodeFolder(node), 'db')
  const clusterNodeIdentity = `${cluster.cluster.config.cluster.name}/${node}`
  await using database = await openAt(directory, { clusterNodeIdentity })
  const store = await database.group(routerGroup('s1'))
  const { rows } = await new Promise<RowPage>(done =>
    store.readRange({ after: '', before: 'group', maxBytes: 2 ** 30 }, done)
  )
  const [key] = rows.find(([key, row]) => key.includes('/timeline/') && row.includes(text)) ?? []
  if (key === undefined) throw new Error(`${node} has not stored the message`)
  const write = { rows: new Map([[key, undefined]]), applied: store.recovered.applied, sync: true }
  await new Promise<void>(done => store.write(write, done))
  return key
}

/** Restarts a node without one of its messages, and returns the key of that message. */
async function loseMessage(cluster: TestCluster, node: string, text: string): Promise<string> {
  await cluster.cluster.stopNode(node)
  const key = await deleteMessage(cluster, node, text)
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

  it('reports a message that its leader lacks, and then the dispute', async () => {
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
    const groupOf = async () => (await cluster.status()).sets[0]!.router
    await writeNotes(set)
    const leader = await cluster.leader('s1')
    const wrong = cluster.routerNodes('s1').find(id => id !== leader)!
    const key = await loseMessage(cluster, wrong, 'note 2')
    const replica = (await groupOf()).replicas.find(({ node }) => node === wrong)!.id
    await eventually(`${wrong} leads`, 60_000, async () => {
      return (await flat('set', 'replica', 'hand-over', 's1', `--replica=${replica}`)).code === 0
    })
    expect((await flat('set', 'replica', 'compare', 's1', '--trust=1')).text).toContain(
      'no dispute'
    )

    const missing = `${JSON.stringify(key)} is missing`
    for (const verb of ['create', 'verify']) {
      const { code, text } = await flat('backup', verb, join(work, 'broken'))
      expect(text).toContain(missing)
      expect(code).toBe(1)
    }

    await eventually(`${wrong} is outvoted`, 60_000, async () => {
      return (await groupOf()).comparison!.last?.outvoted.includes(wrong)
    })
    await cluster.cluster.stopNode(wrong)
    const compared = await eventually('a pass ends', 60_000, async () => {
      const result = await flat('set', 'replica', 'compare', 's1')
      return result.text.includes('are equal') && result
    })
    expect(compared.text).toContain(`without ${wrong}; the earlier verdict on ${wrong} stands`)
    expect(compared.code).toBe(1)
    expect((await flat('doctor')).text).toContain(`a majority contradicts ${wrong}`)

    const dispute = `the rows of set s1 were disputed on ${wrong}`
    for (const verb of ['create', 'verify']) {
      const { code, text } = await flat('backup', verb, join(work, 'disputed'))
      expect(text).toContain(dispute)
      expect(code).toBe(0)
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
      await loseMessage(cluster, node, `note ${at + 1}`)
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
    expect((await runAdvised(ringset, filled)).stdout).toContain(`the trusted ${chosen.node}`)
    await findingOf(ringset, 'ReplicaOutvoted')
    await eventually('the chosen replica leads', 60_000, async () => {
      return (await groupOf()).leader === chosen.node
    })
  }, 240_000)
})
