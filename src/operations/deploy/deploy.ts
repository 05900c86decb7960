import { lookup, Resolver } from 'node:dns/promises'
import { chmodSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join, relative } from 'node:path'
import { hostPort, isLoopback, RingsetError, silentLog } from '@ringset/base'
import {
  type ClusterConfig,
  checkConfigText,
  describeProblem,
  type NodeConfig,
  plannedVerdicts,
  readCredential,
  readYaml,
  twoSitesWarning,
  type Verdict
} from '@ringset/control/config'
import { Pki } from '@ringset/control/pki'
import { Certificate, type CertificateFiles } from '@ringset/net'
import { acmeAccount } from './certificates/acme.ts'
import {
  certificateWarnings,
  checkGivenCertificate,
  keepValidCertificate,
  writeTemporaryCertificate
} from './certificates/public-certificate.ts'
import { createTurnSecret, turnFields, turnFiles } from './coturn.ts'
import {
  changeSetup,
  hostOfUrl,
  hostsOf,
  isHost,
  pathsOf,
  readSetup,
  type Setup,
  write
} from './deploy-folder.ts'
import { edited, withPublicAddresses } from './edits.ts'
import { planMonitoring } from './monitoring.ts'
import { foreignFiles, operatorFiles } from './named-files.ts'
import { proxyFiles } from './nginx.ts'
import { addRecoveryKey, bundleName, encryptBundle, missingKeyAdvice } from './recovery-key.ts'
import { recordRevision } from './revisions.ts'
import { storeFiles } from './seaweedfs.ts'
import { installSigningKeys, signingKeysName } from './signing-keys.ts'
import { addStore, type StoreChoice, storeFields } from './store-choice.ts'
import { clusterFile, type Layout, render } from './templates.ts'
import { composeFile, serviceFiles } from './units.ts'

export interface InitOptions extends Omit<Layout, 'proxies'> {
  readonly directory: string
  /** Default: the addresses of the hosts. */
  readonly proxies?: readonly string[] | undefined
  /**
   * The certificate for the public address. Default: a temporary certificate, which browsers do not
   * trust.
   */
  readonly certificate?: CertificateFiles | undefined
  readonly acme?: Setup['acme']
  readonly behind?: Setup['behind']
  readonly cores?: Setup['cores']
  /** Whether to add coturn for calls. */
  readonly calls?: boolean | undefined
  /** The file store. Default: the data directory, which only a single machine can use. */
  readonly store?: StoreChoice | undefined
}

export interface Deployment {
  readonly publicUrl: string
  readonly machines: readonly { host: string; nodes: string[]; folder: string }[]
  /** What the configuration guarantees. */
  readonly promises: readonly Verdict[]
  readonly warnings: readonly string[]
}

type Files = Record<string, string | Buffer>

/**
 * Creates the folder of a new cluster: its configuration, its secrets, and a folder for each
 * machine. Throws USAGE if the folder is not empty, and CONFIG_INVALID.
 */
export async function initDeployment(options: InitOptions): Promise<Deployment> {
  const { directory } = options
  const entries = (): string[] => (existsSync(directory) ? readdirSync(directory) : [])
  if (entries().length > 0) {
    const text = `${directory} is not empty; for an existing cluster, use \`ringset deploy update\`. If it was never installed, delete the folder and retry`
    throw new RingsetError('USAGE', text)
  }
  try {
    return await fillFolder(options)
  } catch (error) {
    // The corrected command needs an empty folder.
    for (const name of entries()) rmSync(join(directory, name), { recursive: true })
    throw error
  }
}

async function fillFolder(options: InitOptions): Promise<Deployment> {
  const { directory, certificate, acme, store, publicUrl } = options
  const paths = pathsOf(directory)
  const publicHost = await publicHostOf(options)
  const hosts = options.hosts.map(host => (host === hostOfUrl(publicUrl) && publicHost) || host)
  const resolved = options.proxies ? [] : await Promise.all(hosts.map(addressesOf))
  const proxies = [...new Set(['127.0.0.1', ...(options.proxies ?? resolved.flat())])]
  const files = store && storeFields(store, publicUrl, hosts)
  const turn = options.calls ? turnFields(publicUrl) : undefined
  const text = edited(clusterFile({ ...options, hosts, publicHost, proxies }), { files, turn })
  if (certificate !== undefined) checkGivenCertificate(certificate)

  write(paths.config, edited(text, { recipients: [await addRecoveryKey(paths.recoveryKey)] }))
  changeSetup(directory, {
    acme,
    behind: options.behind,
    cores: options.cores,
    coturn: options.calls,
    lastNumber: hosts.length
  })
  if (turn) createTurnSecret(directory)
  if (store) addStore(directory, store, hosts)
  if (certificate === undefined) await writeTemporaryCertificate(directory, options.publicUrl)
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
    host => `${host} cannot be resolved from this machine: add it to \`proxies\` in ${paths.config}`
  )
  return { ...deployment, warnings: [...warnings, ...deployment.warnings] }
}

/**
 * Regenerates the machine folders from the configuration, the secrets and the public certificate.
 * New nodes get a certificate. Throws CONFIG_INVALID and SECRET_MISSING.
 */
export async function updateDeployment(directory: string): Promise<Deployment> {
  const paths = pathsOf(directory)
  const { config, text, setup } = readDeployment(directory)
  const publicUrl = config.entry.publicUrl!
  const acme = setup.acme && (await acmeAccount(directory, setup, config))
  const shared = { ...sharedFiles(directory, config), ...acme?.files, 'cluster.yaml': text }
  const pki = new Pki(directory)
  const monitoring = await planMonitoring(directory, config, setup)
  const folders = new Map<string, Files>()
  const machines: Deployment['machines'][number][] = []
  for (const host of hostsOf(config, setup)) {
    const nodes = config.nodes.filter(node => node.host === host)
    const folder = join(paths.machines, host)
    keepValidCertificate(paths.certificate, join(folder, 'proxy', 'certificate.pem'))
    const proxy = proxyFiles(config, { ...setup, host, thumbprint: acme?.thumbprint })
    folders.set(folder, {
      ...shared,
      ...proxy,
      ...monitoring.filesOf(host),
      ...serviceFiles(config, setup, host, proxy['proxy/nginx.conf']),
      ...(await nodeCredentials(pki, nodes)),
      ...(setup.seaweedfs && (await storeFiles(directory, config, setup.seaweedfs, host))),
      ...(setup.coturn && turnFiles(directory, publicUrl, host)),
      // ACME, SeaweedFS and coturn need systemd, so they rule out containers.
      ...(acme || setup.seaweedfs || setup.coturn ? {} : containerFiles(config, nodes, shared))
    })
    machines.push({ host, nodes: nodes.map(({ id }) => id), folder })
  }
  const signingKeys = await installSigningKeys(directory, config.backup.recipients)
  const revision = recordRevision(directory)
  const bundle = await encryptBundle(config.backup.recipients, directory)
  rmSync(paths.machines, { recursive: true, force: true })
  for (const [folder, files] of folders) {
    for (const [name, text] of Object.entries({ ...files, ...revision }))
      write(join(folder, name), text)
    if (bundle) write(join(folder, 'secrets', 'pki', bundleName), bundle)
    if (signingKeys) write(join(folder, 'secrets', 'pki', signingKeysName), signingKeys)
    chmodSync(join(folder, 'install.sh'), 0o700)
    // These files must be readable by the container's user.
    for (const name of ['cluster.yaml', 'revisions']) chmodSync(join(folder, name), 0o644)
  }
  // A running Prometheus watches this folder, so it is updated in place.
  for (const [name, text] of Object.entries(monitoring.scraperFiles))
    write(join(directory, name), text)
  const firsts = hostsOf(config).map(host => config.nodes.find(node => node.host === host)!)
  write(pki.folder.connectFile, `${firsts.map(node => hostPort(node.host, node.controlPort))}\n`)
  const warnings = [
    ...(acme || setup.behind ? [] : certificateWarnings(directory, config)),
    ...foreignFiles(config).map(
      ({ field, path }) =>
        `${path} (\`${field}\`) must exist on each machine: only the files in ${paths.otherSecrets} are copied`
    )
  ]
  warnings.push(...[twoSitesWarning(config) ?? []].flat())
  if (config.backup.to && !bundle)
    warnings.push(`${missingKeyAdvice.text}: ${missingKeyAdvice.remedy}`)
  return { publicUrl, machines, promises: plannedVerdicts(config, setup.seaweedfs), warnings }
}

/** Returns the configuration in the form installed on the machines. Throws CONFIG_INVALID. */
export function readDeployment(directory: string): {
  config: ClusterConfig
  text: string
  setup: Setup
} {
  const path = pathsOf(directory).config
  const text = withPublicAddresses(readYaml(path))
  const { config, problems } = checkConfigText(text)
  const invalid = (reason: string) => new RingsetError('CONFIG_INVALID', reason)
  if (config === undefined)
    throw invalid(problems.map(problem => describeProblem(path, problem)).join('\n'))
  if (config.entry.publicUrl === undefined || !config.tls.useNodeCertificate) {
    throw invalid('a deployment needs `entry.publicUrl` and `tls.useNodeCertificate`')
  }
  const wrong = hostsOf(config).find(host => !isHost(host))
  if (wrong !== undefined) throw invalid(`${wrong} is not a valid host`)
  return { config, text, setup: readSetup(directory) }
}

/** The shared files, by path within a machine's folder. Services do not get the CA key. */
function sharedFiles(directory: string, config: ClusterConfig): Files {
  const paths = pathsOf(directory)
  const { secretFile, credentialFile, trustFile } = new Pki(directory).folder
  new Certificate(paths, silentLog).close()
  return {
    ...operatorFiles(directory, config),
    'secrets/secret': readCredential(secretFile),
    'secrets/credential': readCredential(credentialFile),
    'proxy/ca.pem': readCredential(trustFile),
    'proxy/certificate.pem': readCredential(paths.certificate),
    'proxy/key.pem': readCredential(paths.key)
  }
}

function containerFiles(config: ClusterConfig, nodes: readonly NodeConfig[], shared: Files): Files {
  return {
    'compose.yaml': composeFile(config, nodes, 'secrets/environment' in shared),
    Containerfile: render('Containerfile'),
    '.dockerignore': '*\n!ringset-*.tgz\n'
  }
}

async function nodeCredentials(pki: Pki, nodes: readonly NodeConfig[]): Promise<Files> {
  const files: Files = {}
  for (const { id, host } of nodes) {
    const path = pki.folder.issuedFile('node', id)
    if (!existsSync(path)) await pki.issue({ role: 'node', name: id, hosts: [host] })
    files[join('secrets', relative(pki.folder.root, path))] = readCredential(path)
  }
  return files
}

/** The public name will resolve to additional machines, so a node needs the address behind it. */
export async function publicHostOf({
  hosts,
  publicUrl,
  acme
}: Pick<InitOptions, 'hosts' | 'publicUrl' | 'acme'>): Promise<string | undefined> {
  const name = hostOfUrl(publicUrl)
  if (acme && isIP(name) !== 0)
    throw new RingsetError('USAGE', '--acme needs a hostname in --public-url')
  if (!hosts.includes(name) || isIP(name) !== 0) return undefined
  const all = await addressesOf(name)
  if (acme && all.length === 0) {
    throw new RingsetError('USAGE', `${name} does not resolve: add a DNS record first`)
  }
  return all.find(address => isIP(address) === 4) ?? all[0]
}

/**
 * Returns an empty list if the name does not resolve. Debian maps the name of this machine to
 * loopback.
 */
export async function addressesOf(host: string): Promise<string[]> {
  if (isIP(host) !== 0) return [host]
  const found = (await lookup(host, { all: true }).catch(() => [])).map(({ address }) => address)
  if (found.length === 0 || host === 'localhost' || !found.every(isLoopback)) {
    return found.filter(address => !isLoopback(address))
  }
  const external = Object.values(networkInterfaces())
    .flatMap(list => list ?? [])
    .filter(({ internal, scopeid }) => !internal && !scopeid)
  const hasIpv4 = external.some(({ family }) => family === 'IPv4')
  const own = external.flatMap(({ family, address }) =>
    hasIpv4 && family !== 'IPv4' ? [] : address
  )
  const resolver = new Resolver({ timeout: 2_000, tries: 1 })
  const published = await (hasIpv4 ? resolver.resolve4(host) : resolver.resolve6(host)).catch(
    () => []
  )
  const both = published.filter(address => own.includes(address))
  return both.length > 0 ? both : own.slice(0, 1)
}
