import { chmodSync, existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { dataFolder } from '#config/data-folder.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'
import { defaultDays, loadCredential, Pki } from './pki.ts'

export interface PrepareOptions {
  /** The node that is starting. By default, all nodes are assumed to start from this folder. */
  readonly nodeId?: string
  /** The folder of the secrets, if it is not the data directory. Nothing is created there. */
  readonly secretsDirectory?: string | undefined
}

/** A certificate is renewed at startup if it expires within this time. */
const renewBeforeMs = 90 * 86_400_000

/**
 * Ensures that nodes can start from a data directory. A new cluster on one machine gets a secret
 * and a CA. If the folder has the CA key, missing certificates are issued and old ones renewed.
 * Several processes may do this at once.
 *
 * Throws SECRET_MISSING where a new secret or CA would differ from that of other nodes, or would
 * sign all users out.
 *
 * @returns whether a CA was created.
 */
export async function prepareSecrets(
  dataDirectory: string,
  { nodes }: Pick<ClusterConfig, 'nodes'>,
  { nodeId, secretsDirectory }: PrepareOptions = {}
): Promise<boolean> {
  const pki = new Pki(secretsDirectory ?? dataDirectory)
  const { secretFile, credentialFile, issuedFile } = pki.folder
  const starting = nodes.filter(({ id }) => nodeId === undefined || id === nodeId)
  const isAlone = nodeId === undefined || new Set(nodes.map(({ host }) => host)).size === 1
  const mayCreate = isAlone && secretsDirectory === undefined
  const elsewhere = 'all machines of the cluster need files from the same `ringset deploy pki init`'

  // The secret is checked last: another process may create everything in the meantime.
  const hasData = hasNodeData(dataDirectory)
  const isNew = mayCreate && pki.isEmpty
  if (!existsSync(secretFile)) {
    if (hasData) throw missing(secretFile, 'a new secret would sign all users out')
    if (!isNew) throw missing(secretFile, elsewhere)
    pki.createSecret()
  }
  if (isNew) await pki.createAuthority()
  const mayIssue = pki.canIssue && secretsDirectory === undefined
  for (const { id, host } of starting) {
    const path = issuedFile('node', id)
    if (existsSync(path)) continue
    if (!mayIssue) throw missing(path, `create it with \`ringset deploy pki issue node ${id}\``)
    await pki.issue({ role: 'node', name: id, hosts: [host] })
  }
  if (secretsDirectory !== undefined) return false
  const credentials = [credentialFile, ...starting.map(({ id }) => issuedFile('node', id))]
  for (const path of [secretFile, ...credentials].filter(existsSync)) makePrivate(path)
  if (!mayIssue) return false
  for (const credential of credentials.filter(existsSync).map(loadCredential)) {
    if (credential.expiresAtMs - Date.now() < renewBeforeMs)
      await pki.renew(credential, defaultDays)
  }
  return isNew
}

function missing(path: string, reason: string): RingsetError {
  return new RingsetError('SECRET_MISSING', `${path} is missing: ${reason}`, { path })
}

function hasNodeData(dataDirectory: string): boolean {
  const { nodesFolder } = dataFolder(dataDirectory)
  const ids = existsSync(nodesFolder) ? readdirSync(nodesFolder) : []
  return ids.some(id => existsSync(join(nodesFolder, id, 'db')))
}

function makePrivate(path: string): void {
  if ((statSync(path).mode & 0o077) === 0) return
  try {
    chmodSync(path, 0o600)
  } catch {
    // Ignore the error: the file may have another owner, or the disk may be read-only. `ringset
    // doctor` warns if other users can read it.
  }
}
