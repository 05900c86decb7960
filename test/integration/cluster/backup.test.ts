import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import {
  type ClusterConfigInput,
  clientAddresses,
  parseConfig,
  readSecrets
} from '@ringset/control/config'
import { clusterChecks, healthOf, stopFault } from '@ringset/control/health'
import { toolFeatures } from '@ringset/features/tools'
import { createBackup } from '@ringset/operations/backup'
import { diagnose } from '@ringset/operations/doctor'
import { rolledCluster } from '@ringset/operations/roll'
import { p2pSession } from '@ringset/protocol'
import { readChunk } from '@ringset/raft/storage'
import { type BasicClient, MemoryStore } from '@ringset/sdk/client'
import { Records } from '@ringset/services/records'
import { Probe } from '@ringset/verify/traffic'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { BackupReader } from '../../../src/operations/backup/backup-folder.ts'
import { restoreBackup } from '../../../src/operations/backup/restore-backup.ts'
import { wholenessFault } from '../../../src/operations/roll/fitness.ts'
import { decodeRecord } from '../../../src/router/conversation/records/state/records.ts'
import { Channels } from '../../../src/router/kernel/state/channels.ts'
import { RowCatalog } from '../../../src/router/kernel/state/rows/row-kind.ts'
import { layoutConfig } from '../../../src/verify/bench/bench-cluster.ts'
import type { ReportCheck } from '../../../src/verify/chaos/report/report-checks.ts'
import { CommandLine } from '../../support/command-line.ts'
import { drillProblems } from '../../support/drill-deadlines.ts'
import { eventually } from '../../support/eventually.ts'
import { isLongRun } from '../../support/sample.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-backup-'))
const backup = join(folder, 'backup')
const spareFile = join(folder, 'spare.yaml')
const sets = ['s1', 's2', 's3']
const gauge = 'backup_last_success_timestamp_seconds'

let original: TestCluster
let restored: TestCluster | undefined
let cli: CommandLine
/** The first machine of three, on other ports. */
let spare: ClusterConfigInput
/** One user from each set. */
let users: string[]

beforeAll(async () => {
  const config = await layoutConfig({ layout: 'three-machines' })
  const cluster = { ...config.cluster, slotCount: 64 }
  original = await TestCluster.start({ ...config, cluster, entry: {} })
  cli = new CommandLine(folder, original.directory)
  const other = await layoutConfig({ layout: 'three-machines' })
  spare = { ...other, cluster, nodes: other.nodes.slice(0, 1) }
  writeFileSync(spareFile, JSON.stringify(spare))
  users = await Promise.all(sets.map(async set => (await original.usersOf(set, 1))[0]!))
})

afterAll(async () => {
  cli.close()
  await Promise.all([original.close(), restored?.close()])
  rmSync(folder, { recursive: true, force: true })
})

/** The channel rows of each set in a backup. */
async function channelsIn(directory: string) {
  const reader = new BackupReader(directory)
  const read = async (set: string) => {
    const rows = new Map<string, Buffer>()
    for await (const chunk of reader.chunks(set)) {
      for (const [key, value] of readChunk(chunk)) rows.set(key, value)
    }
    return { set, rows, channels: new Channels(new RowCatalog()) }
  }
  return Promise.all(sets.map(read))
}

it('takes one cut of all sets under traffic, even if one snapshot is late', async () => {
  const logic = original.logicClient()
  let isOver = false
  let acked = 0
  const traffic = users.map(async (uid, i) => {
    const to = users[(i + 1) % users.length]!
    while (!isOver) await logic.append({ uid, to, body: `${acked++}` })
  })
  // Like a handle and its profile: each record is written only after the one in the set before.
  const schema = { parse: Number }
  const rounds = new Records(logic.recordPort).collection({ name: 'handle', scope: 'user', schema })
  const writeRound = async (round: number) => {
    for (const uid of users) await rounds.put(uid, '', round)
  }
  await writeRound(0)
  const writeRounds = async () => {
    for (let round = 1; !isOver; round++) await writeRound(round)
  }
  traffic.push(writeRounds())
  const moreTraffic = () => {
    const wanted = acked + 15
    return eventually('messages are acknowledged', 20_000, async () => acked > wanted || undefined)
  }
  await moreTraffic()
  const { control } = original.cluster
  const late = Object.create(control, {
    sample: { value: () => control.sample() },
    node: {
      value: (id: string) => {
        const { calls } = control.node(id)
        const openSnapshot = async (request: { set: string }) => {
          if (request.set === 's2') await moreTraffic()
          return calls.openSnapshot(request)
        }
        return { calls: { ...calls, openSnapshot } }
      }
    }
  })
  await createBackup(late, join(folder, 'cut')).finally(() => {
    isOver = true
  })
  await Promise.all(traffic)

  const groups = await channelsIn(join(folder, 'cut'))
  let items = 0
  for (const source of groups) {
    for (const target of groups.filter(group => group !== source)) {
      const { acked, last } = source.channels.outbox(source.rows, target.set)
      const applied = target.channels.applied(target.rows, source.set)
      expect(applied, `${source.set} to ${target.set}`).toBeGreaterThanOrEqual(acked)
      expect(applied, `${source.set} to ${target.set}`).toBeLessThanOrEqual(last)
      items += last
    }
  }
  expect(items).toBeGreaterThan(15)
  const written = groups.map(({ rows }) => {
    const row = [...rows].find(([key]) => key.includes('/handle/'))!
    return Number(decodeRecord(...row).value.toString())
  })
  expect(written).toEqual(written.toSorted((a, b) => b - a))
  expect(written[0]! - written[2]!).toBeLessThanOrEqual(1)
})

it('is healthy and can be rolled while its nodes have the roles of a removed set', async () => {
  const { config, control } = original.cluster
  const configFile = join(folder, 'original.yaml')
  cpSync(join(original.directory, 'config.yaml'), configFile)
  await cli.json('set', 'remove', '--yes', 's3', '-c', configFile)
  const faults = async () => {
    const sample = await control.sample()
    const ofRoll = wholenessFault(config, sample) ?? stopFault(sample, ['m1'])
    return [...healthOf(sample, clusterChecks).problems, ...(ofRoll ? [ofRoll.message] : [])]
  }
  await expect.poll(faults, { timeout: 20_000 }).toEqual([])
  expect((await original.status()).sets[2]).toMatchObject({ state: 'unlisted' })
})

it('restores on one spare machine, and devices receive every new message', async () => {
  const [ann, bob] = [users[0]!, 'bob']
  const spareGateways = parseConfig(spare).nodes.flatMap(({ host, roles }) =>
    roles.flatMap(role =>
      role.role === 'transfer' ? clientAddresses(parseConfig(spare), host, role) : []
    )
  )
  const device = (store: MemoryStore, seen: string[]): BasicClient => {
    const addresses = [...original.gateways(), ...spareGateways]
    const client = original.client(bob, { addresses, store, startAt: 'newest' })
    client.on('reset', event => void seen.push(`reset ${event.restored}`))
    client.on('message', ({ type, text }) => void seen.push(type === 'break' ? type : text))
    return client
  }
  const sees = (seen: string[], text: string) =>
    eventually(`a device has ${text}`, 30_000, async () => seen.includes(text) || undefined)
  const say = (body: string) => original.logicClient().append({ uid: ann, to: bob, body })
  const [seenRunning, seenReturning] = [[], []] as [string[], string[]]
  const store = new MemoryStore()
  const [running, leaving] = [device(new MemoryStore(), seenRunning), device(store, seenReturning)]
  await Promise.all([running.connect(), leaving.connect()])

  await say('kept')
  const created = await cli.json<{ atMs: number; clusterId: string }>('backup', 'create', backup)
  await say('lost')
  await Promise.all([sees(seenRunning, 'lost'), sees(seenReturning, 'lost')])
  await leaving.close()

  const data = join(folder, 'restored')
  await restoreBackup({
    backupDirectory: backup,
    configFile: spareFile,
    dataDirectory: data,
    secretsDirectory: original.directory
  })
  restored = await TestCluster.startIn(data, spareFile)
  expect(await diagnose({ features: toolFeatures, dataDirectory: data })).toContainEqual(
    expect.objectContaining({ check: 'access', level: 'fail' })
  )
  expect((await restored.status()).mode).toBe('trial')
  await restored.takeOver()
  await restored.open({ backup, former: original.cluster.control })
  // The credential of the original is still valid.
  const { credential } = readSecrets(original.directory)
  await restored.logicClient({ credential }).append({ uid: ann, to: bob, body: 'new' })
  const [before, after] = await Promise.all([original.status(), restored.status()])
  expect(before.clusterId).toBe(created.clusterId)
  expect(after.clusterId).not.toBe(created.clusterId)
  expect(await diagnose({ features: toolFeatures, dataDirectory: data })).toContainEqual(
    expect.objectContaining({ check: 'origin', text: expect.stringContaining(created.clusterId) })
  )
  expect([before.mode, after.mode]).toEqual(['production', 'production'])
  expect(await say('undisturbed')).toMatchObject({ msgid: 3 })
  await sees(seenRunning, 'undisturbed')

  await original.killAll()
  await device(store, seenReturning).connect()
  await Promise.all([sees(seenRunning, 'new'), sees(seenReturning, 'new')])
  expect(seenRunning).toEqual(['kept', 'lost', 'undisturbed', 'reset true', 'break', 'new'])
  expect(seenReturning).toEqual(['kept', 'lost', 'reset true', 'break', 'new'])
  const { messages } = await running.history(p2pSession(ann, bob), { from: 1 })
  expect(messages.map(({ text }) => text)).toEqual(['kept', '1', 'new'])

  await running.close()
  await original.cluster.startNode('m2')
  const metrics = await eventually('the node has started', 20_000, async () => {
    const status = await original.cluster.control
      .node('m2')
      .status()
      .catch(() => undefined)
    return status?.metrics
  })
  expect(metrics[gauge]).toBe(created.atMs / 1_000)
})

it('the test users of `roll` and of a drill pass on a restored cluster', async () => {
  const { control } = restored!.cluster
  const probe = await Probe.start(rolledCluster(control, await control.sample(), undefined))
  onTestFinished(() => probe.close())
  await expect.poll(() => probe.acked).toBeGreaterThan(50)
  expect(await probe.end()).toMatchObject({ ok: true, findings: [] })
  if (!isLongRun) return
  const options = ['--attach', '--duration', '8', '--safety-only', '--data', restored!.directory]
  // Erasing the users of the `service` check takes minutes.
  const patient = new CommandLine(folder, restored!.directory, 540_000)
  onTestFinished(() => patient.close())
  const { stdout } = await patient.run('chaos', 'run', 'observe', '--seed=1', '--json', ...options)
  const checks: ReportCheck[] = JSON.parse(stdout).checks
  expect(drillProblems(checks)).toMatchObject([{ name: 'faults', ok: 'unknown' }])
  expect(checks.map(({ name }) => name)).toContain('service')
}, 600_000)

const flipLastByte = (path: string): void => {
  const bytes = readFileSync(path)
  bytes[bytes.length - 1]! ^= 1
  writeFileSync(path, bytes)
}
const cutShort = (path: string): void => writeFileSync(path, readFileSync(path).subarray(0, -30))
/** Changes the manifest, and its checksum accordingly. */
const forged = (fields: object) => (path: string) => {
  const sumOf = (text: string) => createHash('sha256').update(text).digest('hex')
  const before = readFileSync(path, 'utf8')
  const after = JSON.stringify({ ...JSON.parse(before), ...fields })
  const sums = join(dirname(path), 'SHA256SUMS')
  writeFileSync(path, after)
  writeFileSync(sums, readFileSync(sums, 'utf8').replace(sumOf(before), sumOf(after)))
}

it.each([
  ['set-s2.rows.gz', flipLastByte, 'BACKUP_DAMAGED'],
  ['set-s2.rows.gz', cutShort, 'BACKUP_DAMAGED'],
  ['set-s2.rows.gz', rmSync, 'BACKUP_INCOMPLETE'],
  ['manifest.json', flipLastByte, 'BACKUP_DAMAGED'],
  ['manifest.json', forged({ cluster: '\u001b[2J' }), 'BACKUP_DAMAGED'],
  ['manifest.json', forged({ atMs: 9e15 }), 'BACKUP_DAMAGED'],
  ['SHA256SUMS', cutShort, 'BACKUP_DAMAGED'],
  ['SHA256SUMS', rmSync, 'BACKUP_INCOMPLETE']
])('refuses a backup with a bad %s, and writes nothing', async (name, spoil, code) => {
  const backupDirectory = mkdtempSync(join(folder, 'bad-'))
  const dataDirectory = join(backupDirectory, 'data')
  cpSync(join(folder, 'cut'), backupDirectory, { recursive: true })
  spoil(join(backupDirectory, name))
  const restoring = restoreBackup({ backupDirectory, configFile: spareFile, dataDirectory })
  await expect(restoring).rejects.toMatchObject({ code })
  expect(existsSync(dataDirectory)).toBe(false)
})

it('never overwrites data', async () => {
  const backupDirectory = join(folder, 'cut')
  const options = { backupDirectory, configFile: spareFile, dataDirectory: original.directory }
  const refusal = { code: 'FOLDER_NOT_EMPTY' }
  await expect(restoreBackup(options)).rejects.toMatchObject(refusal)
  const creating = createBackup(original.cluster.control, backupDirectory)
  await expect(creating).rejects.toMatchObject(refusal)
})
