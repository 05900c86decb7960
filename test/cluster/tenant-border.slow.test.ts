/* Creates and isolates a tenant when groups, admins, requests and webhooks already exist. */

import { Bots } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'

const group = 'acme-alerts'
let node: OneNode
let own: { id: string; url: string }
let foreign: { id: string; url: string }

const clientOf = (uid: string) =>
  node.test.client(uid, { entry: `http://127.0.0.1:${node.ports.entry}` })
const post = async ({ url }: { url: string }) =>
  (await fetch(url, { method: 'POST', body: '{"text":"The disk is full."}' })).status

beforeAll(async () => {
  node = await startOneNode(undefined)
  const backend = node.test.logicClient()
  await backend.group(group, { uid: 'acme-ann' }).create({ members: ['eve'], joining: 'approval' })
  await backend.group(group).setRole(['eve'], 'admin')
  await backend.group(group, { uid: 'joe' }).join()
  own = await new Bots(clientOf('acme-ann')).createWebhook(group, 'Own')
  foreign = await new Bots(clientOf('eve')).createWebhook(group, 'Foreign')
  const cli = new CommandLine(node.test.directory, node.test.directory)
  await cli.json('tenant', 'add', 'acme', '--prefix', 'acme-')
  await cli.json('config', 'set', 'cluster.isolateTenants', 'true')
  await vi.waitFor(async () => expect(await post(foreign)).toBe(403), {
    timeout: 20_000,
    interval: 500
  })
})
afterAll(() => node?.test.close())

it('a webhook belongs to the tenant of its creator', async () => {
  expect(await post(own)).toBe(200)
  expect(await new Bots(clientOf('acme-ann')).webhooks(group)).toMatchObject([
    { id: own.id, isActive: true },
    { id: foreign.id, isActive: false }
  ])
})

it('an admin from another tenant cannot manage webhooks', async () => {
  const bots = new Bots(clientOf('eve'))
  const refusal = { code: 'OUTSIDE_TENANT' }
  await expect(bots.webhooks(group)).rejects.toMatchObject(refusal)
  await expect(bots.removeWebhook(group, own.id)).rejects.toMatchObject(refusal)
})

it('a user of another tenant can withdraw a request to join', async () => {
  const joe = clientOf('joe')
  await joe.connect()
  expect(await joe.group(group).leave()).toMatchObject({ changed: true })
})
