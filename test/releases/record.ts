// Records the built program as a release: a data directory with its archive, what its users can
// read, and its frames. Needs PostgreSQL.

import { deepStrictEqual } from 'node:assert'
import { once } from 'node:events'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync
} from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { version } from '@ringset/base'
import { type ClusterConfigInput, storedFilePath } from '@ringset/control/config'
import { compileTable } from '@ringset/routing-table/codec'
import { Account, Files, Onboarding } from '@ringset/sdk/internal/client'
import { CommandLine } from '../support/command-line.ts'
import { get, post } from '../support/entry-harness.ts'
import { eventually } from '../support/eventually.ts'
import { TestProvider } from '../support/oidc-provider.ts'
import { allowLoopback, PushEndpoint } from '../support/push-endpoint.ts'
import { Postgres, WebhookReceiver } from '../support/receivers.ts'
import { teamPassword } from '../support/team.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { recordDeployment } from './record-deployment.ts'
import {
  fileOf,
  keptMessages,
  observe,
  observeServices,
  type ReleaseSite,
  releaseConfig,
  releaseFolder,
  releases,
  users
} from './release-cluster.ts'
import { replayLogs } from './stored-kinds.ts'
import {
  addBots,
  addLargeGroup,
  type Clients,
  call,
  chat,
  chatInPair,
  fillLibrary,
  importUnread,
  importWorkspace,
  useBackEnds
} from './write-messages.ts'
import { addAccounts, addFactors, personalize, removeUsers } from './write-people.ts'

/**
 * The kinds of rows, the collections and the commands that one process cannot write: they need a
 * failed set, a restore, 256 sets, a second entry point or a media server. The recording fails if
 * any other kind is missing.
 */
const unrecorded = [
  // Only lower feature levels write these two, so earlier recordings have them.
  'command boundRevocationLog',
  'command keyedGroupChange',

  'command appendWide',
  'command dropCopy',
  'command resetMembers',
  'command unlistSessions',
  'device-reset',
  'diverged',
  'era',
  'inbox-epoch',
  'postponed-erasures',
  'record dial-receipt',
  'record local-audit',
  'record stopped-task',
  'record term-migration',
  'record trunk-refusal',
  'record wanted-handle',
  'restatements',
  'resumption'
]

if (releases.includes(version)) throw new Error(`version ${version} is recorded already`)
const [postgres, webhook, endpoint] = await Promise.all([
  new Postgres().start(),
  new WebhookReceiver().start(),
  PushEndpoint.start()
])
/** Accepts each sign-in, SMS and webhook, and has a page for a link preview. */
const service = createServer(({ url }, response) => {
  if (url === '/page') response.setHeader('content-type', 'text/html').end('<title>Trails</title>')
  else response.end('{"uid":"sam"}')
}).listen(0, '127.0.0.1')
await once(service, 'listening')
const serviceUrl = `http://127.0.0.1:${(service.address() as AddressInfo).port}/`
const layout = await releaseConfig(postgres.url)
const { config, entry } = layout
const { url, secretFile } = webhook
config.events!.sinks!.push({ id: 'hook', type: 'webhook', url, secretFile })
Object.assign(config, allowLoopback, {
  linkPreviews: { allowedNetworks: ['127.0.0.1'] },
  sms: { url: serviceUrl, from: 'Chat', allowedPrefixes: ['+1'] }
})
const directory = await releaseFolder(config)
const cli = new CommandLine(directory, directory, 120_000)
const provider = await TestProvider.start(entry, {
  ola: { name: 'Ola', email: 'ola@example.com', email_verified: true }
})
let running: TestCluster | undefined

async function restart(changes: Partial<ClusterConfigInput> = {}): Promise<ReleaseSite> {
  await running?.stop()
  running = await TestCluster.startIn(directory, { ...config, ...changes })
  return { ...layout, test: running }
}

/** Signs an administrator in, and returns the headers of requests to the console. */
async function consoleHeaders(user: string): Promise<Record<string, string>> {
  const { token } = (await post(`${entry}/v1/login`, { user, password: teamPassword })).body
  return { authorization: `Bearer ${token}`, 'x-ringset-console': '1' }
}

/** Without an archive, retention deletes files, and its change raises an alert. A key expires. */
async function useOtherSettings(): Promise<void> {
  const folder = join(directory, 'shared-files')
  mkdirSync(folder)
  const { test } = await restart({
    entry: {
      signIn: 'webhook',
      webhook: { url: serviceUrl, secretFile: join(directory, 'secret') },
      administrators: ['sam']
    },
    events: {},
    files: { folder },
    limits: { ...config.limits, idempotencyWindowMs: 1_000 }
  })
  const sam = test.client('sam', { entry })
  await sam.connect()
  const to = { to: 'tom' }
  const file = await new Files(sam).upload(to, new Blob(['expired']))
  await sam.send(to, { text: '', files: [file] }, { key: 'expires' })
  for (let i = 0; i < 2 * keptMessages; i++) await sam.send(to, 'later')
  await eventually(
    'the file is deleted',
    60_000,
    () => !existsSync(storedFilePath(folder, file.id))
  )
  const headers = await consoleHeaders('sam')
  const key = { do: 'key', name: 'own', scopes: ['users:read'], tenant: '', days: 0 }
  await post(`${entry}/console/api/issue`, key, headers)
  const alerts = async () => (await get(`${entry}/console/api/overview`, headers)).body.alerts
  await cli.json('config', 'set', 'retention.graceMs', '1h')
  await cli.json('config', 'set', 'retention.maxCount', '1', '--yes')
  const isPending = async () => JSON.stringify(await alerts()).includes('DeletionPending')
  await eventually('the alert fires', 30_000, isPending)
  for (const name of ['maxCount', 'graceMs'])
    await cli.json('config', 'unset', `retention.${name}`, '--yes')
  await eventually('the alert has ended', 30_000, async () => !(await isPending()))
}

async function useProvider(): Promise<void> {
  await restart({ entry: { signIn: 'oidc', publicUrl: entry, oidc: provider.settings(directory) } })
  const onboarding = new Onboarding(entry)
  const { url, secret } = await onboarding.startOidc()
  await onboarding.finishOidc(secret, (await provider.signIn(url, 'ola')).search)
}

/** Returns a key for the server API. */
async function operate({ test, apiUrl }: ReleaseSite): Promise<string> {
  const { api } = test.cluster.control
  await cli.json('config', 'set', 'limits.storedBytesPerUser', '64MiB')
  const key = (await cli.run('app', 'key', 'create', 'shop', '--scope', 'all')).stdout.trim()
  await post(`${apiUrl}/v1/kick-user`, { uid: 'sam' }, { authorization: `Bearer ${key}` })
  await api.sendSms({ to: '+12025550100', text: 'hello' })
  const sink = { do: 'sink', name: 'crm', isNew: true, url: serviceUrl, types: [], prefixes: [] }
  await post(`${entry}/console/api/issue`, sink, await consoleHeaders('mei'))
  return key
}

const isArchived = (session: string, msgid: number): boolean =>
  webhook.events.some(({ data }) => data.conversation === session && Number(data.first) > msgid)

/** Moves a batch of slots without conversations, one of which has a row. */
async function moveBatch({ test }: ReleaseSite): Promise<void> {
  const { control } = test.cluster
  await control.api.banUser({ uid: 'early', exact: true })
  const slot = compileTable(await control.any(node => node.table())).slotOf('early')
  const target = (await test.setOf('early')) === 's1' ? 's2' : 's1'
  await cli.json('set', 'slot', 'move', `${Math.max(slot - 20, 0)}..${slot}`, target)
}

async function writeServices(site: ReleaseSite) {
  await moveBatch(site)
  const [mei, raj] = await addAccounts(site)
  try {
    const apiKey = await operate(site)
    await fillLibrary(mei, raj, isArchived)
    const bots = await addBots(site, mei, serviceUrl)
    await call(mei, raj)
    await useBackEnds(site)
    await chatInPair(mei, raj, `${serviceUrl}page`)
    await addLargeGroup(site, isArchived)
    await importWorkspace(site)
    await importUnread(site)
    await personalize(mei, endpoint)
    await removeUsers(site)
    // `desk` has so many conversations that the move builds their sort index.
    for (const uid of ['mei', 'desk']) {
      const other = (await site.test.setOf(uid)) === 's1' ? 's2' : 's1'
      await cli.json('set', 'pin', 'add', uid, '--set', other)
    }
    await cli.json('tenant', 'add', 'toms', '--prefix', 'tom')
    await site.test.cluster.control.api.sendMessage({ from: 'tom', to: 'tom', text: 'counted' })
    // The webhook refuses it, so its event is dead-lettered. That would have prevented `tenant
    // add`.
    webhook.limitBytes = 20_000
    const long = { from: 'sam', to: 'uma', text: 'long '.repeat(6_000) }
    await site.test.cluster.control.api.sendMessage(long)
    // The home of the group introduces her to the new set.
    await mei.send({ group: 'large' }, 'from another set')
    await new Account(raj).changePassword(teamPassword, `${teamPassword} again`)
    // The sets save their statistics once a minute, and have the files after the census.
    await eventually('the statistics are saved', 240_000, async () => {
      const { days } = await site.test.cluster.control.api.getStatistics({ days: 1 })
      return days[0]?.fileBytes !== undefined
    })
    return { apiKey, ...bots, ...(await addFactors(site, mei)) }
  } finally {
    await Promise.all([mei.close(), raj.close()])
  }
}

function packFolder(): Buffer {
  const files = ['nodes', 'files']
    .flatMap(name => readdirSync(join(directory, name), { recursive: true, withFileTypes: true }))
    .filter(
      file => file.isFile() && !/^(LOG|LOCK)|^(node|placement|disk-history)\./.test(file.name)
    )
    .map(({ parentPath, name }) => join(parentPath, name))
    .map(path => [relative(directory, path), readFileSync(path, 'base64')])
  return gzipSync(JSON.stringify(Object.fromEntries(files)))
}

const json = (value: unknown): string => `${JSON.stringify(value, undefined, 1)}\n`

try {
  await useOtherSettings()
  await useProvider()
  const secrets = await writeServices(await restart())
  // A graceful shutdown flushes all rows.
  const site = await restart()
  const clients = users.map(uid => site.test.client(uid, { deviceId: 'first' })) as Clients
  await Promise.all(clients.map(client => client.connect()))
  await chat(clients)
  const seen = {
    'users.json': json(await Promise.all(clients.map(observe))),
    'services.json': json({ secrets, seen: await observeServices(site) })
  }
  // After a crash some entries are only in the log, so the next start applies them.
  await site.test.killAll()
  const files = {
    ...seen,
    'data.json.gz': packFolder(),
    'deployment.json.gz': recordDeployment(fileURLToPath(new URL('../..', import.meta.url))),
    // Older versions of psql do not know these commands.
    'archive.sql.gz': gzipSync(`${postgres.dumpArchive()}`.replace(/^\\(un)?restrict .*/gm, ''))
  }
  deepStrictEqual(await replayLogs(directory), unrecorded.toSorted())
  mkdirSync(fileOf(version, ''))
  for (const [name, content] of Object.entries(files)) writeFileSync(fileOf(version, name), content)
  const vectors = 'protocol-vectors.json'
  copyFileSync(new URL(`../../docs/${vectors}`, import.meta.url), fileOf(version, vectors))
  const counts = 'work-counts.json'
  copyFileSync(new URL(`../long/${counts}`, import.meta.url), fileOf(version, counts))
} finally {
  await running?.close()
  service.close().closeAllConnections()
  await Promise.all([postgres, webhook, endpoint, provider].map(one => one.close()))
}
