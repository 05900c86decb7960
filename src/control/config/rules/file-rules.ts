import { isLoopback } from '@ringset/base'
import type { Violation } from '../checked-yaml.ts'
import type { ClusterConfig } from '../schema/schema.ts'
import type { Rule } from './rule.ts'

/** Rules for the sections `files` and `backup`, by name. */
export const fileRules: Readonly<Record<string, Rule>> = {
  'backup-repository': ({ backup: { to, credentialsFile } }, report) => {
    if (to === undefined || to.startsWith('/')) return
    if (!/^https?:/.test(to) || !URL.canParse(to)) {
      report(['backup', 'to'], 'must be an absolute path, or the http or https URL of a bucket')
    } else if (credentialsFile === undefined) report(['backup'], 'must have credentialsFile')
  },
  'one-file-store': ({ files: { folder, s3 } }, report) => {
    if (folder !== undefined && s3.url !== undefined) {
      report(['files'], 'must have either folder or s3, not both')
    }
    const given = [s3.url, s3.credentialsFile, s3.publicUrl].some(field => field !== undefined)
    if (given && (s3.url === undefined || s3.credentialsFile === undefined)) {
      report(['files', 's3'], 'must have url and credentialsFile')
    }
  }
}

/**
 * Why the cluster has no file store; undefined if it has one. A missing store is not an error,
 * because all other features work without a store.
 */
export function missingFileStore({
  files,
  nodes
}: Pick<ClusterConfig, 'files' | 'nodes'>): string | undefined {
  if (files.folder !== undefined || files.s3.url !== undefined) return undefined
  const hosts = nodes.flatMap(({ host, roles }) =>
    roles.some(({ role }) => role === 'entry') ? [host] : []
  )
  if (new Set(hosts.map(host => (isLoopback(host) ? '' : host))).size <= 1) return undefined
  return (
    'users cannot send files, because the entry points are on several machines and share no ' +
    'store: set `files.s3`, or `files.folder` on a shared file system, or `files.enabled: false`'
  )
}

export function fileWarnings(config: ClusterConfig): Violation[] {
  const text = config.files.enabled ? missingFileStore(config) : undefined
  return text === undefined ? [] : [{ path: ['files'], rule: 'shared-file-store', text }]
}
