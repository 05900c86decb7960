import { existsSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { isFileId } from '@ringset/protocol'
import { type BasicClient, Files } from '@ringset/sdk/internal/client'
import { restoreBackup } from '../../src/operations/backup/restore-backup.ts'
import { TestCluster } from './test-cluster.ts'

export interface FileUser {
  readonly uid: string
  readonly client: BasicClient
  readonly files: Files
}

export interface FileCluster {
  readonly test: TestCluster
  /** The entry point of the node `n1`, and that of `n2`. */
  readonly entries: readonly [string, string]
  readonly apiUrl: string
  user(uid: string, entry?: string | readonly string[]): Promise<FileUser>
}

/** A one-pixel image. */
export const pixel = Buffer.from(
  '89504e470d0a1a0a0000000d4948445200000001000000010800000000' +
    '3a7e9b550000000a49444154789c636000000002000148afa4710000000049454e44ae426082',
  'hex'
)

/** One set and an entry point in one process; another entry point and an API server in a second. */
export async function startFileCluster(
  settings: Partial<ClusterConfigInput>,
  backupDirectory?: string
): Promise<FileCluster> {
  const ports = await freePorts(9)
  const first = ports.pop()!
  const second = ports.pop()!
  const httpPort = ports.pop()!
  const node = (id: string) => ({ id, peerPort: ports.pop()!, controlPort: ports.pop()! })
  const config: ClusterConfigInput = {
    cluster: { name: 'files' },
    sets: [{ id: 's1' }],
    nodes: [
      {
        ...node('n1'),
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'transfer', id: 't1', set: 's1', tcpPort: ports.pop()! },
          { role: 'logic', id: 'l1', set: 's1' },
          { role: 'entry', id: 'e1', httpPort: first }
        ]
      },
      {
        ...node('n2'),
        roles: [
          { role: 'entry', id: 'e2', httpPort: second },
          { role: 'api', id: 'api1', httpPort, grpcPort: ports.pop()! }
        ]
      }
    ],
    ...settings
  }
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ringset-files-'))
  if (backupDirectory !== undefined) {
    const configFile = join(dataDirectory, 'restored.yaml')
    writeFileSync(configFile, JSON.stringify(config))
    await restoreBackup({ backupDirectory, configFile, dataDirectory })
  }
  const test = await TestCluster.startIn(dataDirectory, config)
  if (backupDirectory !== undefined) await test.open()
  const urlOf = (port: number): string => `http://127.0.0.1:${port}`
  return {
    test,
    entries: [urlOf(first), urlOf(second)],
    apiUrl: urlOf(httpPort),
    async user(uid, entry = urlOf(first)) {
      const client = test.client(uid, { entry, token: () => test.token(uid) })
      await client.connect()
      return { uid, client, files: new Files(client) }
    }
  }
}

/** The ids of the files in the default folder of a cluster. */
export function filesIn(dataDirectory: string): string[] {
  const folder = join(dataDirectory, 'files')
  if (!existsSync(folder)) return []
  return readdirSync(folder, { recursive: true })
    .map(path => basename(`${path}`))
    .filter(isFileId)
}
