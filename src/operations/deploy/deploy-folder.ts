import { mkdirSync } from 'node:fs'
import { isIP } from 'node:net'
import { dirname, join } from 'node:path'
import { accepted, type ClusterConfig, checkYaml } from '@ringset/control/config'
import { editedTextOf, replaceFile } from '@ringset/control/machine'
import { stringify } from 'yaml'
import { z } from 'zod'

/** The paths in a folder created by `ringset deploy init`. */
export const pathsOf = (directory: string) => ({
  config: join(directory, 'cluster.yaml'),
  setup: join(directory, 'setup.yaml'),
  revisions: join(directory, 'revisions'),
  changedAt: join(directory, 'changed-at.json'),
  change: join(directory, 'change.json'),
  /** This file is not a deployment source, so it is never copied to a machine. */
  recoveryKey: join(directory, 'recovery-key.txt'),
  certificate: join(directory, 'public', 'certificate.pem'),
  key: join(directory, 'public', 'key.pem'),
  temporaryAuthority: join(directory, 'public', 'trial-ca.pem'),
  acmeKey: join(directory, 'public', 'acme-key.pem'),
  otherSecrets: join(directory, 'secrets'),
  store: join(directory, 'store'),
  metricsKeys: join(directory, 'pki', 'metrics'),
  monitoring: join(directory, 'monitoring'),
  machines: join(directory, 'machines')
})

/** Validates a host strictly, because it is inserted into paths, scripts and command lines. */
export function isHost(text: string): boolean {
  return isIP(text) !== 0 || /^[a-z0-9][\w.-]{0,239}$/i.test(text)
}

export const webServers = ['nginx', 'caddy'] as const

const setupSchema = z.strictObject({
  acme: z.strictObject({ email: z.string().min(3), server: z.url() }).optional(),
  /** The SeaweedFS machines. The newest one is last. */
  seaweedfs: z.array(z.string().refine(isHost)).length(3).optional(),
  /** The cores per machine that the set and process layout was planned for. */
  cores: z.int().min(1).optional(),
  /** Whether each machine runs coturn. */
  coturn: z.boolean().optional(),
  /** The operator's web server, which listens on the public port and terminates TLS. */
  behind: z.enum(webServers).optional(),
  /**
   * The public address before the last change of domain. It works while its name resolves to the
   * deployment.
   */
  formerUrl: z.url().optional(),
  /** The highest number ever assigned to a machine or replica. */
  lastNumber: z.int().min(0).optional()
})

/** The deployment's settings beyond its nodes. */
export type Setup = z.infer<typeof setupSchema>

/** Throws CONFIG_INVALID. */
export function readSetup(directory: string): Setup {
  const path = pathsOf(directory).setup
  return parseSetup(editedTextOf(path) ?? '{}', path)
}

/** Throws CONFIG_INVALID. @param path the file name to use in error messages. */
export function parseSetup(text: string, path = 'setup.yaml'): Setup {
  return accepted(path, checkYaml<Setup>(text, { schema: setupSchema, violations: () => [] }))
}

export function changeSetup(directory: string, change: Setup): void {
  write(pathsOf(directory).setup, stringify({ ...readSetup(directory), ...change }))
}

/**
 * Returns the hosts in configuration order. While a cluster is being expanded, a machine may run
 * only the file store.
 */
export function hostsOf({ nodes }: ClusterConfig, { seaweedfs = [] }: Setup = {}): string[] {
  return [...new Set([...nodes.map(({ host }) => host), ...seaweedfs])]
}

export function hostOfUrl(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '')
}

/** Writes a file that only its owner can read. */
export function write(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  replaceFile(path, content)
}
