import { existsSync, statSync } from 'node:fs'
import { RingsetError } from '@ringset/core/base/errors.ts'
import type { DataFolder } from '@ringset/server/config/data-folder.ts'
import { readSecret } from '@ringset/server/config/secrets.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import type { NodeStatus } from '@ringset/server/services/control/control-source.ts'
import { loadCredential, Pki } from '@ringset/server/services/pki/pki.ts'
import { type Finding, fail, orOk, warn } from './finding.ts'

const dayMs = 86_400_000
const expiryWarningMs = 30 * dayMs
const copyRemedy = 'copy it from another machine of the cluster, or from where `pki init` ran'

/** The presence, permissions, content and expiry of the secret and the credentials of a folder. */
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
      return [fail('secrets', text, `chmod 600 ${path}`)]
    }
    try {
      if (path === secretFile) readSecret(path)
      if (!credentials.includes(path)) return []
      return expiry('secrets', path, loadCredential(path).expiresAtMs)
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      return [fail('secrets', error.message, copyRemedy)]
    }
  })
  return orOk(found, 'secrets', isUsed ? 'valid, and readable only by their owner' : 'none yet')
}

/** Whether the nodes accept the tokens and certificates of each other. */
export function nodeKeys({ nodes }: ClusterSample): Finding[] {
  const reports = nodes.flatMap(({ id, status }) =>
    status === undefined ? [] : [{ ...status, nodeId: id }]
  )
  const found = [
    ...disagreement(reports, 'cluster secret', ({ secretIds }) => secretIds),
    ...disagreement(reports, 'certificate authority', ({ authorityIds }) => authorityIds),
    ...reports.flatMap(ownFiles),
    ...reports.flatMap(publicCertificate)
  ]
  return orOk(found, 'keys', 'all nodes accept the tokens and certificates of each other')
}

function ownFiles({ nodeId, metrics }: NodeStatus): Finding[] {
  const refused = ['secret', 'credential'].filter(name => metrics[`${name}_refused`] === 1)
  const expiresAtMs = 1_000 * (metrics.certificate_expiry_timestamp_seconds ?? Infinity)
  return [
    ...refused.map(name => {
      const text = `the ${name} file of node ${nodeId} is invalid: the node could not start again`
      return fail('keys', text, `see \`${name}_refused\` in its log`)
    }),
    ...expiry('keys', `the certificate of node ${nodeId}`, expiresAtMs)
  ]
}

/** The first expiry among the certificates that users get from a node or from its proxy. */
export function publicExpiryMs(metrics: NodeStatus['metrics']): number {
  const { certificate_expires_ms: ownMs, public_certificate_expires_ms: proxyMs } = metrics
  return Math.min(ownMs ?? Infinity, proxyMs ?? Infinity)
}

function publicCertificate({ nodeId, metrics, supervisor }: NodeStatus): Finding[] {
  const expiresAtMs = publicExpiryMs(metrics)
  // ACME renews 15 to 30 days before the end.
  if (expiresAtMs - Date.now() > 14 * dayMs) return []
  // Only a deployment with systemd can have ACME.
  const acme = supervisor
    ? ''
    : '; with ACME, see `journalctl -u ringset-certificate` on that machine'
  const remedy = `renew it${acme}`
  return expiry('keys', `the public certificate at node ${nodeId}`, expiresAtMs, remedy)
}

/** @param idsOf the keys that a node accepts; it uses the first one. */
function disagreement(
  reports: readonly NodeStatus[],
  key: string,
  idsOf: (status: NodeStatus) => readonly string[]
): Finding[] {
  const groups = new Map<string, { ids: readonly string[]; nodes: string[] }>()
  for (const status of reports) {
    const ids = idsOf(status)
    const group = groups.get(ids.join()) ?? { ids, nodes: [] }
    groups.set(ids.join(), group)
    group.nodes.push(status.nodeId)
  }
  const all = [...groups.values()]
  const list = all.map(({ ids, nodes }) => `${ids.join('+')} on ${nodes.join(', ')}`).join('; ')
  if (all.some(one => all.some(other => one.ids.length > 0 && !other.ids.includes(one.ids[0]!)))) {
    const remedy = 'copy the right files to these machines; nodes read them again within 2 s'
    return [fail('keys', `the ${key} differs between nodes: ${list}`, remedy)]
  }
  if (all.every(({ ids }) => ids.length <= 1)) return []
  return [warn('keys', `the ${key} is being replaced: ${list}`, 'continue with ringset pki rotate')]
}

function expiry(
  check: string,
  subject: string,
  expiresAtMs: number,
  remedy = 'ringset pki renew, then copy the files to their machines'
): Finding[] {
  const leftMs = expiresAtMs - Date.now()
  if (leftMs > expiryWarningMs) return []
  if (leftMs <= 0) return [fail(check, `${subject} has expired`, remedy)]
  return [warn(check, `${subject} expires in ${Math.ceil(leftMs / dayMs)} days`, remedy)]
}
