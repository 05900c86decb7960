import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import type { ChangeReport } from '@ringset/operations/operators'
import { describe, expect, it } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { withOneSet } from '../support/one-set.ts'

interface RouterGroup {
  readonly term: number
  readonly leader: string
  readonly replicas: readonly { id: number; node: string; role: string }[]
}

describe('a replica that was removed while it was stopped', () => {
  const set = withOneSet()

  async function group(): Promise<RouterGroup> {
    const { sets } = await set.ringset.status<{ sets: { router: RouterGroup }[] }>()
    return sets[0]!.router
  }

  const folderOf = (nodeId: string) => dataFolder(set.cluster.directory).nodeFolder(nodeId)

  /** For each start of the node, the number of log lines about the removal. */
  function toldPerStart(nodeId: string): number[] {
    const log = readFileSync(join(folderOf(nodeId), 'node.log'), 'utf8')
    const starts = log.split('"router_started"').slice(1)
    return starts.map(part => part.split('"replica_removed"').length - 1)
  }

  it('detects its removal, does not disturb the others, and stays removed', async () => {
    const [ann, bob] = (await set.cluster.usersOf('s1', 2)) as [string, string]
    const client = set.cluster.client(ann)
    await client.connect()
    const before = await group()
    const gone = before.replicas.find(({ role }) => role === 'follower')!
    await client.send({ to: bob }, 'with all')
    await set.cluster.cluster.killNode(gone.node)
    const removed = await set.ringset.json<ChangeReport>(
      'set',
      'replica',
      'remove',
      '--yes',
      's1',
      String(gone.id)
    )
    expect(removed).toMatchObject({ changed: true })
    await client.send({ to: bob }, 'without it')

    for (const start of [1, 2, 3]) {
      // At the last start it has no table, and assumes that it is a member until another process
      // reports its removal.
      if (start === 3) rmSync(join(folderOf(gone.node), 'table.bin'))
      await set.cluster.cluster.startNode(gone.node)
      await eventually(`it knows at start ${start}`, 20_000, () => {
        return toldPerStart(gone.node).at(-1) === 1 && toldPerStart(gone.node).length === start + 1
      })
      await client.send({ to: bob }, `while it is there for the ${start}. time`)
      const now = await group()
      expect(now.replicas.find(({ id }) => id === gone.id)?.role).toBe('removed')
      expect({ term: now.term, leader: now.leader }).toEqual({
        term: before.term,
        leader: before.leader
      })
      const { code, stderr } = await set.ringset.run(
        ...['set', 'replica', 'add', 's1', '--node', gone.node, '--json']
      )
      expect(code).toBe(1)
      expect(stderr).toContain('REPLICA_USED')
      await set.cluster.cluster.killNode(gone.node)
    }
    expect(toldPerStart(gone.node)).toEqual([0, 1, 1, 1])
    expect((await client.send({ to: bob }, 'at the end')).msgid).toBe(6)
  })
})
