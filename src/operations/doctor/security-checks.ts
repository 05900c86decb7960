import { existsSync, statSync } from 'node:fs'
import { RingsetError, shellWord } from '@ringset/base'
import { type DataFolder, readSecret } from '@ringset/control/config'
import { expiry, type Finding, renewRemedy } from '@ringset/control/health'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import { loadCredential, Pki } from '@ringset/control/pki'
import { hasTenants } from '@ringset/routing-table'
import { fail, ok, orOk, warn } from './finding.ts'

const copyRemedy =
  'copy it from another machine of the cluster, or from where `deploy pki init` ran'

/** Checks the presence, permissions, content and expiry of a directory's secret and credentials. */
export function secretFiles(folder: DataFolder): Finding[] {
  const { secretFile, authorityFile, nodesFolder, root } = folder
  const isUsed = existsSync(nodesFolder) || existsSync(secretFile)
  const credentials = new Pki(root).credentialFiles()
  const found = [secretFile, authorityFile, ...credentials].flatMap((path): Finding[] => {
    if (!existsSync(path)) {
      return isUsed && path === secretFile
        ? [fail('secrets', `${path} is missing`, copyRemedy)]
        : []
    }
    const { mode, uid, gid } = statSync(path)
    // Installed secrets belong to root, and the node has access through its group.
    if ((mode & (uid === 0 && gid !== 0 ? 0o007 : 0o077)) !== 0) {
      const text = `${path} is readable by other users (mode ${(mode & 0o777).toString(8)})`
      return [fail('secrets', text, `chmod 600 ${shellWord(path)}`)]
    }
    try {
      if (path === secretFile) readSecret(path)
      if (!credentials.includes(path)) return []
      return expiry(path, loadCredential(path).expiresAtMs).map(({ text, hasExpired }) =>
        (hasExpired ? fail : warn)('secrets', text, renewRemedy)
      )
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      return [fail('secrets', error.message, copyRemedy)]
    }
  })
  return orOk(found, 'secrets', isUsed ? 'valid, and readable only by their owner' : 'none yet')
}

/** Says whether the cluster's tenants are isolated. Nothing if it has none, or no node can tell. */
export async function tenantIsolation(
  control: ClusterControl,
  { table, nodes }: ClusterSample
): Promise<Finding[]> {
  const node = nodes.find(({ status }) => status !== undefined)
  if (node === undefined || table === undefined || !hasTenants(table)) return []
  const answer = await control
    .node(node.id)
    .calls.getSettings({})
    .catch(() => undefined)
  const setting = answer?.settings.find(({ name }) => name === 'cluster.isolateTenants')
  if (setting === undefined) return []
  if (setting.json === 'true') return [ok('tenants', 'isolated from each other')]
  const text =
    'tenants are not isolated: users can write to other tenants, and join and read their open groups'
  const isChosen = setting.overridden || setting.fileJson === 'false'
  const remedy =
    'run `ringset config set cluster.isolateTenants true`, or set it to false if this is intended'
  return [isChosen ? ok('tenants', text) : warn('tenants', text, remedy)]
}
