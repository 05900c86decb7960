import { X509Certificate } from 'node:crypto'
import { lookup } from 'node:dns/promises'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync
} from 'node:fs'
import { isIP } from 'node:net'
import { dirname, join, relative } from 'node:path'
import { RingsetError } from '../../base/errors.ts'
import { isLoopback } from '../../base/host-port.ts'
import { silentLog } from '../../base/ports.ts'
import { readYaml } from '../../config/checked-yaml.ts'
import { checkConfigText, loadConfig } from '../../config/config.ts'
import { fileWarnings } from '../../config/rules/file-rules.ts'
import type { ClusterConfig, NodeConfig } from '../../config/schema/schema.ts'
import { readCredential } from '../../config/secrets.ts'
import { replaceFile } from '../../config/whole-file.ts'
import { Certificate, type CertificateFiles } from '../../net/certificate.ts'
import { Pki } from '../../services/pki/pki.ts'
import { clusterFile, composeFile, type Layout, nginxFile, render, unitFiles } from './templates.ts'

export interface InitOptions extends Omit<Layout, 'proxies'> {
  readonly directory: string
  /** Default: the addresses of the hosts. */
  readonly proxies?: readonly string[] | undefined
  /** For the public address. Default: a certificate for a trial, which browsers do not trust. */
  readonly certificate?: CertificateFiles | undefined
}

export interface Deployment {
  readonly publicUrl: string
  readonly machines: readonly { host: string; nodes: string[]; folder: string }[]
  readonly warnings: readonly string[]
}

const trialDays = 30
const pathsOf = (directory: string) => ({
  config: join(directory, 'cluster.yaml'),
  certificate: join(directory, 'public', 'certificate.pem'),
  key: join(directory, 'public', 'key.pem'),
  trialAuthority: join(directory, 'public', 'trial-ca.pem'),
  otherSecrets: join(directory, 'secrets'),
  machines: join(directory, 'machines')
})

/**
 * Creates the folder of a new cluster: its configuration, its secrets, and a folder for each
 * machine. Throws USAGE if the folder is not empty, and CONFIG_INVALID.
 */
export async function initDeployment(options: InitOptions): Promise<Deployment> {
  const { directory, certificate, hosts } = options
  const paths = pathsOf(directory)
  if (existsSync(directory) && readdirSync(directory).length > 0) {
    const text = `${directory} is not empty; for an existing cluster, use \`ringset deploy update\``
    throw new RingsetError('USAGE', text)
  }
  const resolved = options.proxies ? [] : await Promise.all(hosts.map(addressesOf))
  const proxies = [...new Set(['127.0.0.1', ...(options.proxies ?? resolved.flat())])]
  const text = clusterFile({ ...options, proxies })
  const [problem] = checkConfigText(text).problems
  if (problem) throw new RingsetError('CONFIG_INVALID', `${problem.field} ${problem.text}`)
  if (certificate !== undefined) new Certificate(certificate, silentLog).close()

  write(paths.config, text)
  if (certificate === undefined) await writeTrialCertificate(directory, options.publicUrl)
  else {
    write(paths.certificate, readCredential(certificate.certificate))
    write(paths.key, readCredential(certificate.key))
  }
  const pki = new Pki(directory)
  pki.createSecret()
  await pki.createAuthority()
  const deployment = await updateDeployment(directory)
  const unknown = hosts.filter((_, i) => resolved[i]?.length === 0)
  const warnings = unknown.map(
    host => `the address of ${host} is not known here: add it to \`proxies\` in ${paths.config}`
  )
  return { ...deployment, warnings: [...warnings, ...deployment.warnings] }
}

/**
 * Writes the folders of the machines again, from the configuration, the secrets and the public
 * certificate. New nodes get a certificate. Throws CONFIG_INVALID and SECRET_MISSING.
 */
export async function updateDeployment(directory: string): Promise<Deployment> {
  const paths = pathsOf(directory)
  const config = loadConfig(paths.config)
  const pki = new Pki(directory)
  const shared = sharedFiles(directory, config)
  const warnings = certificateWarnings(directory, config)
  const folders = new Map<string, Record<string, string>>()
  const machines: Deployment['machines'][number][] = []
  for (const host of new Set(config.nodes.map(node => node.host))) {
    const nodes = config.nodes.filter(node => node.host === host)
    if (/^\.+$/.test(host)) throw new RingsetError('CONFIG_INVALID', `${host} is not a host`)
    const folder = join(paths.machines, host)
    folders.set(folder, { ...shared, ...(await machineFiles(pki, nodes, config.files.folder)) })
    machines.push({ host, nodes: nodes.map(({ id }) => id), folder })
  }
  rmSync(paths.machines, { recursive: true, force: true })
  for (const [folder, files] of folders) {
    for (const [name, text] of Object.entries(files)) write(join(folder, name), text)
    chmodSync(join(folder, 'install.sh'), 0o700)
    // The user of a container reads it.
    chmodSync(join(folder, 'cluster.yaml'), 0o644)
  }
  warnings.push(...fileWarnings(config).map(({ text }) => text))
  if (machines.length < 3) warnings.push('with fewer than three machines, none may fail')
  return { publicUrl: config.entry.publicUrl!, machines, warnings }
}

/** By their paths in the folder of a machine. The key of the authority is not among them. */
function sharedFiles(directory: string, config: ClusterConfig): Record<string, string> {
  const paths = pathsOf(directory)
  const { secretFile, credentialFile, trustFile } = new Pki(directory).folder
  new Certificate(paths, silentLog).close()
  return {
    ...otherSecrets(paths.otherSecrets),
    'cluster.yaml': readYaml(paths.config),
    'secrets/secret': readCredential(secretFile),
    'secrets/credential': readCredential(credentialFile),
    'proxy/nginx.conf': nginxFile(config),
    'proxy/ca.pem': readCredential(trustFile),
    'proxy/certificate.pem': readCredential(paths.certificate),
    'proxy/key.pem': readCredential(paths.key),
    Containerfile: render('Containerfile'),
    '.dockerignore': '*\n!ringset-*.tgz\n'
  }
}

/** Files of the operator that the configuration names, such as the key of an S3 store. */
function otherSecrets(folder: string): Record<string, string> {
  const names = existsSync(folder) ? readdirSync(folder) : []
  const files = names.filter(name => statSync(join(folder, name)).isFile())
  return Object.fromEntries(
    files.map(name => [`secrets/${name}`, readFileSync(join(folder, name), 'utf8')])
  )
}

async function machineFiles(
  pki: Pki,
  nodes: readonly NodeConfig[],
  filesFolder: string | undefined
) {
  const units = unitFiles(nodes, filesFolder)
  const files: Record<string, string> = {
    ...units,
    'install.sh': render('install.sh', { units: Object.keys(units).join(' ') }),
    'compose.yaml': composeFile(nodes, filesFolder)
  }
  for (const { id, host } of nodes) {
    const path = pki.folder.issuedFile('node', id)
    if (!existsSync(path)) await pki.issue({ role: 'node', name: id, hosts: [host] })
    files[join('secrets', relative(pki.folder.root, path))] = readCredential(path)
  }
  return files
}

function certificateWarnings(directory: string, { entry }: ClusterConfig): string[] {
  const paths = pathsOf(directory)
  const certificate = new X509Certificate(readCredential(paths.certificate))
  const host = hostOf(entry.publicUrl!)
  const warnings: string[] = []
  if (!(isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host))) {
    warnings.push(`${paths.certificate} is not valid for ${host}`)
  }
  if (Date.parse(certificate.validTo) < Date.now())
    warnings.push(`${paths.certificate} has expired`)
  if (certificate.subject.includes('CN=ringset-trial')) {
    const replace = `replace ${paths.certificate} and ${paths.key}`
    warnings.push(`clients must trust ${paths.trialAuthority} until you ${replace}`)
  }
  return warnings
}

/** The key of its authority is discarded, so trusting that authority allows nothing else. */
async function writeTrialCertificate(directory: string, publicUrl: string): Promise<void> {
  const paths = pathsOf(directory)
  const { createAuthority, issueCertificate } = await import('../../services/pki/authority.ts')
  const authority = await createAuthority()
  const subject = { role: 'node', name: 'ringset-trial', hosts: [hostOf(publicUrl)] } as const
  const { certificate, key } = await issueCertificate(authority, subject, trialDays)
  write(paths.certificate, certificate)
  write(paths.key, key)
  write(paths.trialAuthority, authority.certificate)
}

function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '')
}

/** Empty if the name is unknown, or means loopback on this machine. */
async function addressesOf(host: string): Promise<string[]> {
  if (isIP(host) !== 0) return [host]
  const found = await lookup(host, { all: true }).catch(() => [])
  return found.map(({ address }) => address).filter(address => !isLoopback(address))
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  replaceFile(path, text)
}
