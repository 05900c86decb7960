import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { parseConfig } from '../../src/config/config.ts'
import type { ClusterConfigInput } from '../../src/config/schema/schema.ts'
import { freePorts } from '../../src/operations/launch/free-ports.ts'
import type { BasicClient } from '../../src/sdk/client/api.ts'
import { prepareSecrets } from '../../src/services/pki/prepare-secrets.ts'
import { TestCluster } from '../support/test-cluster.ts'

export const users = ['ann', 'bob', 'cid', 'dan']

/**
 * Starts one process with two sets.
 * @param archive the files of its node, as compressed JSON: path → content in base64. It has no
 * secrets, because certificates expire.
 */
export async function startReleaseCluster(archive?: Buffer): Promise<TestCluster> {
  const [peerPort, controlPort, ...tcpPorts] = await freePorts(4)
  const sets = ['s1', 's2']
  const roles = sets.flatMap((set, i) => [
    { role: 'router', set, replica: 1 },
    { role: 'transfer', id: `${set}-t1`, set, tcpPort: tcpPorts[i] },
    { role: 'logic', id: `${set}-l1`, set }
  ])
  const config = {
    cluster: { name: 'release' },
    sets: sets.map(id => ({ id })),
    nodes: [{ id: 'n1', peerPort, controlPort, roles: [{ role: 'arbiter', replica: 1 }, ...roles] }]
  } as ClusterConfigInput
  const directory = mkdtempSync(join(tmpdir(), 'ringset-release-'))
  await prepareSecrets(directory, parseConfig(config))
  const files: Record<string, string> = archive ? JSON.parse(gunzipSync(archive).toString()) : {}
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true })
    writeFileSync(join(directory, path), Buffer.from(content, 'base64'))
  }
  return TestCluster.startIn(directory, config)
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
      members: await calls?.members(),
      messages: messages.map(({ msgid, from, type, text, atMs, recalled, reactions, pinned }) => {
        return { msgid, from, type, text, atMs, recalled, reactions, pinned }
      })
    }
  })
  const all = { conversations: await Promise.all(conversations), privacy: await client.privacy() }
  return JSON.parse(JSON.stringify(all))
}
