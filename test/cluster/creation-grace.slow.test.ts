import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { ClusterClock } from '../support/confidentiality/cluster-clock.ts'
import { eventually } from '../support/eventually.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'

const dayMs = 86_400_000
const password = 'nine quiet herons wade'

let node: OneNode
let cli: CommandLine
let clock: ClusterClock

beforeAll(async () => {
  node = await startOneNode(undefined, {
    cluster: { name: 'grace', faultControl: true },
    entry: { signIn: 'accounts' },
    // Tasks would otherwise wait for an hour after a jump of the clock.
    retention: { graceMs: 0 }
  })
  cli = new CommandLine(node.test.directory, node.test.directory)
  clock = new ClusterClock(node.test)
})

afterAll(async () => {
  clock?.close()
  cli?.close()
  await node?.test.close()
})

/** Returns undefined until the node knows that the user is an administrator. */
async function createKey(token: unknown, name: string, scope: string) {
  const response = await fetch(`http://127.0.0.1:${node.ports.entry}/console/api/issue`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      'x-ringset-console': '1'
    },
    body: JSON.stringify({ do: 'key', name, scopes: [scope], tenant: '', days: 0 })
  })
  return (await response.json()).secret
}

it('suspends the keys of a person whom the settings no longer name, the last after seven days', async () => {
  const { code } = await node.test.cluster.control.api.inviteAccount({ uid: 'eve' })
  await node.post('entry', '', 'invitation/accept', { code, password })
  await cli.json('config', 'set', 'entry.administrators', '[eve]', '--yes')
  const { token } = (await node.post('entry', '', 'login', { user: 'eve', password })).body
  const keys = [
    await eventually('eve may create a key', 30_000, () => createKey(token, 'admin', 'tokens')),
    await createKey(token, 'plain', 'messages:read')
  ]
  const answers = () =>
    Promise.all(keys.map(async key => (await node.post('api', key, 'get-key', {})).code))
  await expect.poll(answers).toEqual(['ok', 'ok'])

  await cli.json('config', 'set', 'entry.administrators', '[]', '--yes')
  await expect
    .poll(() => node.test.cluster.control.api.listCreations({}))
    .toMatchObject({ creations: [{ state: 'suspended' }, { state: 'ending' }] })
  await clock.advanceTo(Date.now() + 6.9 * dayMs)
  expect(await answers()).toEqual(['API_KEY_SUSPENDED', 'ok'])
  await clock.advanceTo(Date.now() + 7.1 * dayMs)
  await expect.poll(answers).toEqual(['API_KEY_SUSPENDED', 'API_KEY_SUSPENDED'])
})
