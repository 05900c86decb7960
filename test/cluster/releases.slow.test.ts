import { readFileSync } from 'node:fs'
import { SettingsOperator } from '@ringset/operations/operators'
import { finalizeUpgrade } from '@ringset/operations/roll'
import { decodeFrame } from '@ringset/protocol/packets'
import { clusterVersionOf, highestLevel, servingLevel } from '@ringset/routing-table'
import { decodeTable } from '@ringset/routing-table/codec'
import { describe, expect, it, onTestFinished } from 'vitest'
import {
  fileOf,
  observe,
  releaseConfig,
  releaseFolder,
  releases,
  upgradable,
  users
} from '../releases/release-cluster.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

/** Bytes become hexadecimal text, as in the vectors. */
function plain(value: unknown): unknown {
  const hex = (_: string, one: { type?: string; data?: number[] } | null) =>
    one?.type === 'Buffer' ? Buffer.from(one.data!).toString('hex') : one
  return JSON.parse(JSON.stringify(value, hex))
}

const read = (version: string, name: string) =>
  JSON.parse(readFileSync(fileOf(version, name), 'utf8'))

describe.each(releases)('version %s', version => {
  it('has sent frames and tables that this build reads in the same way', () => {
    const { frames, table } = read(version, 'protocol-vectors.json')
    expect(frames.length).toBeGreaterThan(100)
    for (const { kind, hex, payload } of frames) {
      const frame = Buffer.from(hex, 'hex')
      expect(plain(decodeFrame(frame, 0, frame.length).packet)).toMatchObject({ kind, payload })
    }
    expect(decodeTable(Buffer.from(table.hex, 'hex')).epoch).toBe(7)
  })
})

describe.each(upgradable)('version %s', version => {
  it('has written a data directory with which this build continues', async () => {
    const { config } = await releaseConfig()
    const cluster = await TestCluster.startIn(await releaseFolder(config, version), config)
    onTestFinished(() => cluster.close())
    const isCurrent = version.startsWith(`${clusterVersionOf(highestLevel)}.`)
    const { table } = await cluster.cluster.control.sample()
    expect(table?.level).toBe(isCurrent ? highestLevel : servingLevel)
    const clients = users.map(uid => cluster.client(uid))
    await Promise.all(clients.map(client => client.connect()))
    const seen = await Promise.all(clients.map(observe))
    expect(seen).toMatchObject(read(version, 'users.json'))

    const [ann, bob, cid] = clients
    const again = await ann!.send({ to: 'bob' }, 'hello', { key: 'greeting' })
    expect(again).toMatchObject({ msgid: 1, duplicate: true })
    await expect(cid!.send({ group: 'team' }, 'x')).rejects.toMatchObject({ code: 'NOT_MEMBER' })
    const texts: string[] = []
    bob!.on('message', ({ text }) => texts.push(text))
    await ann!.send({ group: 'team' }, 'after the upgrade')
    await eventually('bob has the new message', 10_000, () => texts.includes('after the upgrade'))
    const { control } = cluster.cluster
    const namespace = { prefix: 'Order-', allow: ['send'] }
    const declare = (one: object) =>
      new SettingsOperator(control).set({ 'permissions.namespaces': [one] })
    if (!isCurrent)
      await expect(declare({ ...namespace, formerMembers: 'keep' })).rejects.toThrow('finalize')
    await declare(namespace)
    expect(await finalizeUpgrade(control, async () => {})).toBe(highestLevel)
    // The former members of this namespace keep their history.
    const olderNamespaces = (await control.sample()).table?.olderNamespaces
    expect(olderNamespaces).toEqual(isCurrent ? undefined : ['order-'])
  })
})
