import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { smallNodes, TestCluster, withEntryPoint } from '../support/test-cluster.ts'

const patience = { timeout: 90_000, interval: 500 }

it('a deactivation reaches a set that was down and a new one, and ends with an erasure', async () => {
  const test = await TestCluster.start({
    nodes: smallNodes(await withEntryPoint(['s1', 's2'])),
    cluster: { name: 'team', slotCount: 64 }
  })
  onTestFinished(() => test.close())
  const { api } = test.cluster.control
  const cli = new CommandLine(test.directory, test.directory, patience.timeout)
  const [uid, member, other, nearGroup] = (await test.usersOf('s1', 4)) as [
    string,
    string,
    string,
    string
  ]
  const [group, distant] = (await test.usersOf('s2', 2)) as [string, string]
  const ownerOf = async (name: string) => (await api.getGroup({ group: name })).owner
  const sendFrom = async (setId: string): Promise<string> => {
    let i = 0
    while ((await test.homeOf(uid, `${setId}-${i}`)) !== setId) i++
    return (await cli.run('send', '--as', `${setId}-${i}`, '--to', uid, 'hello')).stderr
  }
  await api.createGroup({ group, owner: uid, members: [member] })
  await api.createGroup({ group: nearGroup, owner: other, members: [distant] })
  await api.addGroupMembers({ group: nearGroup, uids: [member] })

  await cli.json('node', 'kill', 's2-a')
  await api.leaveGroup({ group: nearGroup, uid: other })
  expect(await ownerOf(nearGroup)).toBe(member)
  expect(await cli.json('user', 'deactivate', uid)).toMatchObject({
    isComplete: false,
    banned: true
  })
  await cli.json('node', 'start', 's2-a')
  await expect.poll(() => ownerOf(group), patience).toBe(member)
  expect(await sendFrom('s2')).toContain('USER_DEACTIVATED')

  await cli.json('set', 'add', 's3')
  await expect.poll(() => sendFrom('s3'), patience).toContain('USER_DEACTIVATED')
  await cli.json('user', 'erase', uid, '--yes')
  await expect.poll(() => sendFrom('s3'), patience).toBe('')
  await expect(api.reactivateUser({ uid })).rejects.toMatchObject({ code: 'UID_RETIRED' })
})
