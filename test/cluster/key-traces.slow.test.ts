/* What an API key creates for a user either expires with the key, or is in the audit log. */

import { createECDH, randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { dataFolder } from '@ringset/control/config'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'

let node: OneNode
let created: { key: string }

const asAnn = (method: string, request: object) =>
  node.post('api', created.key, method, { uid: 'ann', ...request })

beforeAll(async () => {
  node = await startOneNode(undefined)
  const cli = new CommandLine(node.test.directory, node.test.directory)
  created = await cli.json('app', 'key', 'create', 'shop', '--scope', 'tokens', '--expires', '1h')
})
afterAll(() => node?.test.close())

it('a push subscription expires with its key', async () => {
  const p256dh = createECDH('prime256v1').generateKeys('base64url')
  const keys = { p256dh, auth: randomBytes(16).toString('base64url') }
  const subscription = { deviceId: 'phone', endpoint: 'https://push.example.com/1', keys }
  const { body } = await asAnn('subscribe-push', subscription)
  const { table } = await node.test.cluster.control.sample()
  expect(body).toMatchObject({ expiresAtMs: table!.apiKeys![0]!.expiresAtMs })
})

it('the audit log names the group of a new webhook', async () => {
  await node.test.cluster.control.api.createGroup({ group: 'team', owner: 'ann' })
  expect((await asAnn('create-webhook', { group: 'team', name: 'Alerts' })).code).toBe('ok')
  const log = () => readFileSync(dataFolder(node.test.directory).nodeLogFile('n1'), 'utf8')
  await expect.poll(log).toContain('Create an incoming webhook as ann in team')
})
