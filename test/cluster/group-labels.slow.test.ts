/* Labels, and changes of a group that depend on its version, on two sets. */

import { pagesOf } from '@ringset/base/async'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { TestCluster } from '../support/test-cluster.ts'

let test: TestCluster

const api = () => test.cluster.control.api
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    error => error.code
  )
const open = (group: string, ...labels: string[]) =>
  api().createGroup({ group, owner: 'desk', labels })
const membersOf = async (group: string) =>
  (await api().listGroupMembers({ group })).members.map(({ uid }) => uid).sort()

async function labelled(label: string, tenant?: string): Promise<string[]> {
  const pages = await Array.fromAsync(pagesOf(page => api().listGroups({ ...page, label, tenant })))
  return pages.flatMap(({ groups }) => groups.map(({ group }) => group))
}

beforeAll(async () => {
  test = await TestCluster.startSmall({
    cluster: { name: 'labels', slotCount: 64, tenantSeparator: '/' }
  })
  for (const tenant of ['acme', 'acme2']) await api().createTenant({ tenant })
})
afterAll(() => test?.close())

it("lists a label's groups by name, for one tenant or for all, while slots move", async () => {
  const names = Array.from({ length: 130 }, (_, i) => `acme/case-${1_000 + i}`)
  for (let i = 0; i < names.length; i += 10)
    await Promise.all(names.slice(i, i + 10).map(name => open(name, 'queued')))
  await Promise.all([open('acme2/case-1', 'queued', 'été'), open('acme/other', 'queued2', 'queue')])
  expect(await labelled('queued', 'acme')).toEqual(names)
  expect(await labelled('été')).toEqual(['acme2/case-1'])
  await new CommandLine(test.directory, test.directory).json(
    'tenant',
    'move',
    'acme',
    '--set',
    's2'
  )
  expect(await labelled('queued', 'acme')).toEqual(names)
  expect(await labelled('queued')).toEqual([...names, 'acme2/case-1'])
})

it('of many claims with one version, one succeeds, with all of its parts', async () => {
  const group = 'claimed'
  await api().createGroup({ group, owner: 'desk', members: ['triage'], labels: ['new'] })
  const { version } = await api().getGroup({ group })
  await api().sendMessage({ from: 'desk', group, text: 'a message changes no version' })
  const staff = Array.from({ length: 8 }, (_, i) => `staff${i}`)
  const claim = (uid: string) => {
    const change = {
      labels: [`of:${uid}`],
      add: [uid],
      remove: ['triage'],
      settings: { data: { uid } }
    }
    return codeOf(api().updateGroup({ group, ifVersion: version, ...change }))
  }
  const codes = await Promise.all(staff.map(claim))
  expect(codes.toSorted()).toEqual([...Array(7).fill('GROUP_CHANGED'), 'ok'])
  const uid = staff[codes.indexOf('ok')]!
  expect(await api().getGroup({ group })).toMatchObject({
    labels: [`of:${uid}`],
    settings: { data: { uid } }
  })
  expect(await membersOf(group)).toEqual(['desk', uid])
  expect([await labelled('new'), await labelled(`of:${uid}`)]).toEqual([[], [group]])
  const client = test.client(uid)
  await client.connect()
  await client.send({ group }, 'I have it')
  expect(JSON.stringify(await client.group(group).info())).not.toContain('of:')
})

it('a change of labels alone changes the version, and members see nothing', async () => {
  const group = 'relabelled'
  const { msgid } = await open(group, 'a')
  const { version } = await api().getGroup({ group })
  expect(await api().updateGroup({ group, labels: ['b'] })).toEqual({ msgid, changed: true })
  await api().updateGroup({ group, labels: ['a'] })
  expect(await codeOf(api().updateGroup({ group, ifVersion: version, labels: ['c'] }))).toBe(
    'GROUP_CHANGED'
  )
  await api().updateGroup({ group, clearLabels: true })
  await open(group, 'a')
  expect(await labelled('a')).toEqual([])
})

it('a refused part undoes nothing, and a deleted group leaves the index', async () => {
  const group = 'refused'
  await open(group, 'kept')
  const change = (fields: object) =>
    codeOf(api().updateGroup({ group, labels: ['lost'], ...fields }))
  expect(await change({ add: ['kim'], remove: ['desk'] })).toBe('TARGET_IS_OWNER')
  for (const fields of [{ labels: ['a b'] }, { labels: [''] }, { add: ['kim'], remove: ['kim'] }])
    expect(await change(fields)).toBe('USAGE')
  expect([await labelled('kept'), await membersOf(group)]).toEqual([[group], ['desk']])
  await api().deleteGroup({ group })
  expect(await change({ ifVersion: 1 })).toBe('GROUP_NOT_FOUND')
  const index = await test.cluster.control.api.listGroups({ label: 'kept' })
  expect(index.groups).toEqual([])
})
