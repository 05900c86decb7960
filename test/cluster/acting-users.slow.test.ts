import { packagePath } from '@ringset/control/machine'
import type { ApiCalls } from '@ringset/net/rpc'
import { groupSession } from '@ringset/protocol'
import { Bots } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startWithFront } from '../support/bot-cluster.ts'
import { oneNode } from '../support/test-cluster.ts'

const quotaBytes = 1024 * 1024
const large = 'a '.repeat(19_000)
let site: Awaited<ReturnType<typeof startWithFront>>
let api: ApiCalls

beforeAll(async () => {
  site = await startWithFront(oneNode, {
    limits: { storedBytesPerUser: quotaBytes },
    hook: {
      module: packagePath('docs', 'examples', 'word-filter.mjs'),
      exemptBots: ['trusted:bot']
    }
  })
  api = site.test.cluster.control.api
})
afterAll(() => site?.test.close())

async function post(url: string, body: object, key = ''): Promise<string> {
  const headers = { authorization: `Bearer ${key}` }
  const answer = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
  return answer.ok ? 'OK' : ((await answer.json()) as { code: string }).code
}

/** A bot in a new group of the same name, with `ann` as the owner. */
async function botIn(group: string) {
  const { uid, key } = await api.createBot({ uid: group })
  await api.createGroup({ group, owner: 'ann', members: [uid] })
  return (method: string, request: object) => post(`${site.url}/v1/${method}`, request, key)
}

const botsOf = (uid: string) => new Bots(site.test.client(uid, { entry: site.entry }))
const textsIn = async (group: string) =>
  (await api.listMessages({ uid: 'ann', group })).messages.map(({ text }) => text)

it('the posts of webhooks count for the quota of their creator, even after their removal', async () => {
  const group = 'alerts'
  await api.createGroup({ group, owner: 'cid' })
  const bots = botsOf('cid')
  // The sets begin to count shortly after their start.
  await expect
    .poll(async () => {
      await api.sendMessage({ from: 'cid', group, text: 'a' })
      return (await site.test.logicClient().storage('cid')).usedBytes
    })
    .toBeGreaterThan(0)
  const codes: string[] = []
  for (let round = 0; round < 3; round++) {
    const { id, url } = await bots.createWebhook(group, 'Alerts')
    for (let i = 0; i < 18; i++) codes.push(await post(url, { text: large }))
    await bots.removeWebhook(group, id)
  }
  expect(new Set(codes)).toEqual(new Set(['OK', 'STORAGE_QUOTA_EXCEEDED']))
  expect(codes.filter(code => code === 'OK').length * large.length).toBeLessThan(1.2 * quotaBytes)
})

it('a bot above its quota adds no reaction, and none for a deactivated user', async () => {
  const call = await botIn('eager')
  const { msgid } = await api.sendMessage({ from: 'dan', to: 'eager:bot', text: 'hello' })
  const react = (emoji: string) =>
    call('add-reaction', { uid: 'eager:bot', to: 'dan', msgid, emoji })
  expect(await react('👍')).toBe('OK')
  await api.deactivateUser({ uid: 'dan' })
  await expect.poll(() => react('👎')).toBe('USER_DEACTIVATED')

  const place = { group: 'eager' }
  expect(await call('stream-message', { ...place, id: 'open', text: 'a' })).toBe('OK')
  for (let i = 0; i < 30; i++) await api.sendMessage({ ...place, from: 'eager:bot', text: large })
  const target = await api.sendMessage({ ...place, from: 'ann', text: 'hello' })
  await expect
    .poll(() =>
      call('add-reaction', { ...place, uid: 'eager:bot', msgid: target.msgid, emoji: '👍' })
    )
    .toBe('STORAGE_QUOTA_EXCEEDED')
  const muted = await botIn('muted')
  await api.addGroupMembers({ ...place, uids: ['muted:bot'] })
  await api.muteGroupMembers({ ...place, uids: ['muted:bot'] })
  const codes = await Promise.all([
    muted('send-message', { ...place, text: 'a' }),
    call('send-message', { ...place, text: 'a' }),
    call('send-message', { ...place, text: 'b' }),
    call('stream-message', { ...place, id: 'new', text: 'a' }),
    call('stream-message', { ...place, id: 'open', index: 1, text: 'a' })
  ])
  expect(codes).toEqual(['MEMBER_MUTED', ...Array(4).fill('STORAGE_QUOTA_EXCEEDED')])
})

it('the hook sees each text of a bot or a webhook, unless the bot is exempt', async () => {
  for (const [group, stored, shown] of [
    ['rude', '****', ''],
    ['trusted', 'darn', 'darn']
  ] as const) {
    const call = await botIn(group)
    const text = 'darn'
    await call('send-message', { group, text })
    await call('stream-message', { group, id: 'a', text })
    const ann = site.test.client('ann', { entry: site.entry })
    const body = { session: groupSession(group) }
    expect(await ann.request('POST', 'list-streams', { body })).toMatchObject({
      streams: [{ text: shown }]
    })
    await call('stream-message', { group, id: 'a', index: 1, text: '', last: true })
    expect(await textsIn(group)).toEqual([stored, stored])
    expect(await call('set-bot-commands', { commands: [{ name: 'a', description: text }] })).toBe(
      group === 'rude' ? 'MESSAGE_REFUSED' : 'OK'
    )
  }
  await post((await botsOf('ann').createWebhook('trusted', 'Alerts')).url, { text: 'darn' })
  expect((await textsIn('trusted')).at(-1)).toBe('****')
})
