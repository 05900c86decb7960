/* What users, devices and operators see after a removal from a group, and after its deletion. */

import { existsSync } from 'node:fs'
import { dataFolder, storedFilePath } from '@ringset/control/config'
import { SettingsOperator } from '@ringset/operations/operators'
import { allActions } from '@ringset/routing-table/access'
import { type ApiClient, createApiClient } from '@ringset/sdk/backend'
import { Files } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'
import { textIn } from '../support/text-in.ts'

let node: OneNode
let cli: CommandLine
let api: ApiClient

beforeAll(async () => {
  const namespaces = [{ prefix: 'case-', allow: ['send' as const] }]
  node = await startOneNode(undefined, { permissions: { default: 'all', namespaces } })
  cli = new CommandLine(node.test.directory, node.test.directory)
  const { key } = await cli.json<{ key: string }>('app', 'key', 'create', 'shop', '--scope', 'all')
  api = createApiClient({ url: `http://127.0.0.1:${node.ports.api}`, key })
})
afterAll(() => node?.test.close())

/** Creates a group with a message and a file, which a device of `uid` lists and has open. */
async function groupWith(group: string, uid: string) {
  const session = `group/${group}`
  await api.createGroup({
    group,
    owner: `${uid}-boss`,
    members: [uid],
    settings: { title: 'Secret' }
  })
  const entry = `http://127.0.0.1:${node.ports.entry}`
  const { token } = await api.issueToken({ uid })
  const client = node.test.client(uid, { entry, token })
  await client.connect()
  const file = await new Files(client).upload(session, new Blob(['a secret file']))
  await client.send(session, { text: 'a secret', files: [file] })
  const unlisted: string[] = []
  client.on('unlisted', ({ session }) => unlisted.push(session))
  expect((await client.conversations()).items).toHaveLength(1)
  const live = client.conversation(session)
  await live.open()
  const reads = async () => [
    live.snapshot.items,
    await client.history(session),
    await client.conversations(),
    await client.search('secret'),
    await api.listMessages({ uid, group }),
    await new Files(client).download(session, file).then(
      blob => blob.text(),
      error => error.code
    )
  ]
  /** For each way to read the group, whether it shows anything. */
  const shows = async () => (await reads()).map(read => /secret/i.test(textIn(read)))
  expect(await shows()).not.toContain(false)
  return { client, session, file, unlisted, shows }
}

it('a user who is removed from a group of a new namespace loses everything', async () => {
  const { session, unlisted, shows } = await groupWith('case-1', 'ann')
  await api.removeGroupMembers({ group: 'case-1', uids: ['ann'] })
  await expect.poll(shows).not.toContain(true)
  await expect.poll(() => unlisted).toEqual([session])
  const exported = textIn(await cli.json('user', 'export', 'ann'))
  expect([exported.includes('a secret'), exported.includes('Secret')]).toEqual([true, false])
})

it('a member of a deleted group loses everything, and its file is deleted', async () => {
  const { client, session, file, unlisted, shows } = await groupWith('project', 'bob')
  const path = storedFilePath(dataFolder(node.test.directory).filesFolder, file.id)
  expect(existsSync(path)).toBe(true)
  await cli.json('group', 'delete', 'project', '--yes')
  await expect.poll(shows).not.toContain(true)
  expect(unlisted).toEqual([session])
  await expect.poll(() => existsSync(path), { timeout: 10_000 }).toBe(false)
  expect(textIn(await cli.json('group', 'list'))).not.toContain('project')
  await expect(client.group('PROJECT').create()).rejects.toMatchObject({ code: 'GROUP_EXISTS' })
  // The group does not keep a member's export or erasure from finishing.
  expect(textIn(await cli.json('user', 'export', 'bob'))).not.toMatch(/secret/i)
  await cli.json('user', 'erase', 'bob', '--yes')
})

it('an owner can delete a group only with the action `delete`', async () => {
  const cid = node.test.client('cid')
  await cid.connect()
  await cid.group('club').create()
  await expect(cid.group('club').delete()).rejects.toMatchObject({ code: 'FORBIDDEN' })
  const settings = new SettingsOperator(node.test.cluster.control)
  await settings.set({ 'permissions.default': [...allActions, 'delete'] })
  expect(await cid.group('club').delete()).toMatchObject({ changed: true })
})
