import '../support/registered-features.ts'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { type ClusterConfigInput, parseConfig } from '@ringset/control/config'
import { prepareSecrets } from '@ringset/control/pki'
import { freePorts } from '@ringset/operations/launch'
import {
  Account,
  type BasicClient,
  Bots,
  Files,
  Personal,
  Push
} from '@ringset/sdk/internal/client'
import { Directory } from '../../src/sdk/client/sdk.ts'
import { CommandLine } from '../support/command-line.ts'
import type { TestCluster } from '../support/test-cluster.ts'

/** Their data can be read without an archive or an entry point. */
export const users = ['ann', 'bob', 'cid', 'dan']
/** Messages kept per conversation. Older ones move to the archive. */
export const keptMessages = 30
export const library = 'group/library'

const root = new URL('.', import.meta.url)
const recordings = readdirSync(root)
  .filter(name => /^\d/.test(name))
  .sort(new Intl.Collator('en', { numeric: true }).compare)
export const fileOf = (version: string, name: string): URL => new URL(`${version}/${name}`, root)
const recordingsWith = (name: string) => recordings.filter(one => existsSync(fileOf(one, name)))
/** The recorded versions, oldest first. */
export const releases = recordingsWith('protocol-vectors.json')
/** The recordings of the clusters that this program upgrades. */
export const upgradable = recordingsWith('users.json')

/**
 * One process with two sets.
 * @param archiveUrl adds the archive, accounts, the server API and MQTT.
 */
export async function releaseConfig(archiveUrl?: string) {
  const [peerPort, controlPort, entryPort, apiPort, ...ports] = await freePorts(8)
  const sets = ['s1', 's2']
  const roles: object[] = sets.flatMap((set, i) => [
    { role: 'router', set, replica: 1 },
    {
      role: 'transfer',
      id: `${set}-t1`,
      set,
      tcpPort: ports[i],
      ...(archiveUrl && { mqttPort: ports[2 + i] })
    },
    { role: 'logic', id: `${set}-l1`, set }
  ])
  if (archiveUrl) {
    roles.push(
      { role: 'entry', id: 'e1', httpPort: entryPort },
      { role: 'api', id: 'api1', httpPort: apiPort }
    )
  }
  const config = {
    cluster: { name: 'release' },
    sets: sets.map(id => ({ id })),
    nodes: [
      { id: 'n1', peerPort, controlPort, roles: [{ role: 'arbiter', replica: 1 }, ...roles] }
    ],
    ...(archiveUrl && {
      entry: { signIn: 'accounts', requestsPerMinutePerAddress: 10_000 },
      directory: { unknownUsers: 'allow', defaultGroups: ['library'] },
      retention: { maxCount: keptMessages, graceMs: 0 },
      events: { sinks: [{ id: 'archive', type: 'postgres', url: archiveUrl }] }
    })
  } as ClusterConfigInput
  return {
    config,
    entry: `http://127.0.0.1:${entryPort}`,
    apiUrl: `http://127.0.0.1:${apiPort}`,
    mqttPorts: ports.slice(2)
  }
}

export type ReleaseSite = Awaited<ReturnType<typeof releaseConfig>> & { readonly test: TestCluster }

/**
 * Creates a data directory, with the files of `data.json.gz` of a version: path → content in
 * base64. Its secrets are new, because certificates expire.
 */
export async function releaseFolder(config: ClusterConfigInput, version?: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-release-'))
  await prepareSecrets(directory, parseConfig(config))
  const json = version ? gunzipSync(readFileSync(fileOf(version, 'data.json.gz'))).toString() : '{}'
  for (const [path, content] of Object.entries<string>(JSON.parse(json))) {
    mkdirSync(dirname(join(directory, path)), { recursive: true })
    writeFileSync(join(directory, path), Buffer.from(content, 'base64'))
  }
  return directory
}

/** Everything that a user can read, as JSON values. */
export async function observe(client: BasicClient): Promise<unknown> {
  const { items } = await client.conversations()
  const conversations = items.map(async ({ session, unread, unreadMentions, settings, group }) => {
    const { messages } = await client.history(session)
    const calls = group?.state === 'member' ? client.group(group.name) : undefined
    return {
      session,
      unread,
      unreadMentions,
      settings,
      group,
      info: await calls?.info(),
      members: await calls?.members({ limit: 10 }),
      messages: messages.map(({ msgid, from, type, text, atMs, recalled, reactions, pinned }) => {
        return { msgid, from, type, text, atMs, recalled, reactions, pinned }
      })
    }
  })
  const all = { conversations: await Promise.all(conversations), privacy: await client.privacy() }
  return JSON.parse(JSON.stringify(all))
}

/** The data of the services, as JSON values. It omits what expires, such as sign-ins. */
export async function observeServices({ test, entry }: ReleaseSite): Promise<unknown> {
  const { api } = test.cluster.control
  const cli = new CommandLine(test.directory, test.directory)
  const mei = test.client('mei', { entry })
  await mei.connect()
  const { messages } = await mei.history(library, { from: 1, limit: 200 })
  const files = messages.flatMap(({ content }) => content.files ?? [])
  const pending = {
    mei: observe(mei),
    messages: messages.map(({ msgid, content }) => ({ msgid, content })),
    files: Promise.all(
      files.map(async file => (await new Files(mei).download(library, file)).text())
    ),
    found: mei.search('archived').then(page => page.messages.map(message => message.msgid)),
    threads: mei
      .threads()
      .then(all => all.map(({ session, root, unread }) => ({ session, root, unread }))),
    mentions: mei.mentions().then(page => page.messages.map(message => message.msgid)),
    saved: new Personal(mei).saved(),
    quietHours: new Personal(mei).quietHours(),
    factors: new Account(mei).factors(),
    people: new Directory(mei).list(),
    pictureBytes: new Directory(mei).picture('mei').then(picture => picture?.size),
    pushKey: new Push(mei).key(),
    webhooks: new Bots(mei).webhooks('library'),
    openGroups: cli.json('group', 'find', 'lib', '--as', 'mei'),
    accounts: api
      .listAccounts({})
      .then(page => page.accounts.map(({ uid, role }) => ({ uid, role }))),
    bots: api.listBots({}).then(page => page.bots.map(({ uid }) => uid)),
    room: api.getRoom({ room: 'lobby' }),
    imported: api.listMessages({ uid: 'old@example.com', group: 'imported' }),
    manyConversations: api
      .listConversations({ uid: 'desk', limit: 3 })
      .then(page => page.conversations)
  }
  const entries = Object.entries(pending).map(async ([name, value]) => [name, await value])
  return JSON.parse(JSON.stringify(Object.fromEntries(await Promise.all(entries))))
}
