import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { groupSession } from '@ringset/protocol'
import { groupLimits } from '@ringset/protocol/packets'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { restoreBackup } from '../../src/operations/backup/restore-backup.ts'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { smallNodes, TestCluster, withEntryPoint } from '../support/test-cluster.ts'

const group = 'everyone'
const session = groupSession(group)
const uids = Array.from({ length: groupLimits.members }, (_, i) => `user-${i + 1}`)
const owner = uids[0]!
const retention = { maxCount: 40, graceMs: 0 }
const settings = { cluster: { name: 'large', slotCount: 16 }, retention }
const folder = mkdtempSync(join(tmpdir(), 'ringset-large-group-'))
const timeoutMs = hangTimeoutMs(300_000)
/** On a busy machine, creating the group takes longer than a call's default timeout. */
const patient = { deadlineMs: 120_000 }

let cluster: TestCluster
let cli: CommandLine
let backend: LogicClient
/** Members in the new set. */
let reader: string
let removed: string
let erased: string

const say = async (body: string, uid = owner) => await backend.append({ group, uid, body })

/** Connects a device, which collects the texts of new messages. */
async function deviceOf(uid: string) {
  const client = cluster.client(uid, { startAt: 'newest' })
  const texts: string[] = []
  client.on('message', ({ text }) => void texts.push(text))
  await client.connect()
  const receives = (text: string) =>
    eventually(`${uid} has ${text}`, 60_000, async () => texts.includes(text) || undefined)
  const listed = async () => (await client.conversations()).items[0]
  return { client, texts, receives, listed }
}

beforeAll(async () => {
  cluster = await TestCluster.startSmall(settings)
  cli = new CommandLine(folder, cluster.directory)
  backend = cluster.logicClient(patient)
  await backend.group(group).create({ members: uids })
}, timeoutMs)

afterAll(async () => {
  cli?.close()
  await cluster?.close()
  rmSync(folder, { recursive: true, force: true })
})

it('moves to a new set after its events have expired', { timeout: timeoutMs }, async () => {
  const { msgid } = await say('expires')
  for (let i = 0; i < 2 * retention.maxCount; i++) await say('filler')
  const ofOwner = await deviceOf(owner)
  await eventually('the events have expired', 60_000, async () => {
    const { first } = await ofOwner.client.history(session, { from: 1, limit: 1 })
    return first > msgid || undefined
  })

  await cli.json('set', 'add')
  cluster.cluster.refresh()
  backend = cluster.logicClient(patient)
  ;[reader, removed, erased] = (await cluster.usersOf('s3', 4)).filter(uid => uid !== owner) as [
    string,
    string,
    string
  ]
  const device = await deviceOf(reader)
  await say('moved')
  await device.receives('moved')
  expect(await device.listed()).toMatchObject({ group: { memberCount: uids.length } })
})

it('sends nothing to a removed member', { timeout: timeoutMs }, async () => {
  const [staying, leaving] = await Promise.all([deviceOf(reader), deviceOf(removed)])
  await say('before')
  await leaving.receives('before')
  const removal = await backend.group(group).remove([removed])
  await say('secret')
  await staying.receives('secret')
  await backend.append({ uid: owner, to: removed, body: 'later' })
  await leaving.receives('later')
  expect(leaving.texts).not.toContain('secret')
  const { messages } = await leaving.client.history(session, { from: removal.msgid })
  expect(messages.filter(({ msgid }) => msgid > removal.msgid)).toEqual([])
})

it('erases a member', { timeout: timeoutMs }, async () => {
  const device = await deviceOf(reader)
  const { msgid } = await say('private', erased)
  await device.receives('private')
  expect(await cli.json('user', 'erase', erased, '--yes')).toMatchObject({ state: 'finished' })
  expect(await backend.group(group).members({ uids: [erased] })).toEqual([])
  const { messages } = await device.client.history(session, { from: msgid })
  expect(messages.map(({ text }) => text)).not.toContain('private')
})

it('is restored from a backup', { timeout: timeoutMs }, async () => {
  const backup = join(folder, 'backup')
  const data = join(folder, 'restored')
  const configFile = join(folder, 'restored.yaml')
  await cli.json('backup', 'create', backup)
  const config = await withEntryPoint(['s1', 's2', 's3'])
  writeFileSync(configFile, JSON.stringify({ ...config, ...settings, nodes: smallNodes(config) }))
  await restoreBackup({ backupDirectory: backup, configFile, dataDirectory: data })
  await cluster.close()
  cluster = await TestCluster.startIn(data, configFile)
  await cluster.open()
  backend = cluster.logicClient(patient)

  const [staying, former] = await Promise.all([deviceOf(reader), deviceOf(removed)])
  await say('restored')
  await staying.receives('restored')
  await backend.append({ uid: owner, to: removed, body: 'again' })
  await former.receives('again')
  expect(former.texts).not.toContain('restored')
  const members = await backend.group(group).members()
  const expected = uids.filter(uid => uid !== removed && uid !== erased)
  expect(members.map(({ uid }) => uid).sort()).toEqual(expected.sort())
})
