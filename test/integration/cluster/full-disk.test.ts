import { readFileSync, writeFileSync } from 'node:fs'
import { type ClusterConfigInput, dataFolder } from '@ringset/control/config'
import { describe, expect, it } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { withOneSet } from '../../support/one-set.ts'

/** The highest valid reserve: every disk counts as nearly full below it. */
const reserveBytes = 2 ** 40

describe('a set with two nearly full disks', () => {
  const set = withOneSet()

  /** Restarts a node with a nearly full disk. */
  async function fill(nodeId: string): Promise<void> {
    await set.cluster.cluster.killNode(nodeId)
    const { configFile } = dataFolder(set.cluster.directory)
    const text = readFileSync(configFile, 'utf8')
    const config = JSON.parse(text) as ClusterConfigInput
    writeFileSync(configFile, JSON.stringify({ ...config, storage: { reserveBytes } }))
    await set.cluster.cluster.startNode(nodeId)
    writeFileSync(configFile, text)
    await set.cluster.cluster.waitReady()
    expect(set.cluster.logs([nodeId], 20_000)).toContain('"disk_nearly_full"')
  }

  function replicaOf(nodeId: string): string {
    const { roles } = set.cluster.cluster.config.nodes.find(({ id }) => id === nodeId)!
    return roles.flatMap(role => (role.role === 'router' ? [String(role.replica)] : []))[0]!
  }

  /** How often the node has transferred leadership because of its disk. */
  function departuresOf(nodeId: string): number {
    return set.cluster.logs([nodeId], 1_000_000).split('leaders_leave_full_disk').length - 1
  }

  it('is led by the third replica, even after a forced change of the leader', async () => {
    const [first, second, roomy] = set.cluster.routerNodes('s1') as [string, string, string]
    await fill(first)
    await fill(second)
    const leads = async () => (await set.cluster.leader('s1')) === roomy
    await eventually('the one with room leads', 20_000, leads)

    const [ann, bob] = (await set.cluster.usersOf('s1', 2)) as [string, string]
    const client = set.cluster.client(ann)
    await client.connect()
    const got: number[] = []
    for (const full of [first, second]) {
      // The exit code does not show whether the replica became leader: the leadership may return
      // before the command has seen it leave, and the command is refused during another leader
      // change.
      const before = departuresOf(full)
      await eventually(`${full} leads, and hands the leadership over`, 60_000, async () => {
        if (departuresOf(full) > before) return true
        if (!(await leads())) return false
        await set.ringset.json('set', 'replica', 'hand-over', 's1', '--replica', replicaOf(full))
        return false
      })
      await eventually('the one with room leads again', 20_000, leads)
      got.push((await client.send({ to: bob }, `after ${full}`)).msgid)
    }
    expect(got).toEqual([1, 2])
  })
})
