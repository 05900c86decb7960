import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { compareVersions, RingsetError, shellWord, version } from '@ringset/base'
import {
  type ClusterConfig,
  dataFolder,
  installed,
  type NodeConfig,
  portsOf,
  storePorts
} from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { pemBlocks } from '@ringset/net'
import { endpointOf } from '@ringset/protocol'
import { readDeployment } from '../deploy/deploy.ts'
import { hostsOf, pathsOf, type Setup } from '../deploy/deploy-folder.ts'
import { monitoringPorts } from '../deploy/monitoring.ts'
import { listenPorts, proxyFiles } from '../deploy/nginx.ts'
import { coresWarning } from '../deploy/processes.ts'
import { differences, parseSources, readRevisions, readSources } from '../deploy/revisions.ts'
import { type Archive, commandOf } from './archive.ts'
import { earlierConfig } from './earlier-config.ts'
import type { Shell } from './shell.ts'
import type { Site } from './site.ts'

const questions = {
  revisions: `cat ${installed.revisions}`,
  sources: `cat ${installed.sources}`,
  change: `cat ${installed.change}`,
  config: `cat ${installed.config}`,
  trust: `cat ${installed.proxy}/ca.pem`,
  data: `find ${installed.data}/nodes /var/lib/ringset-store -maxdepth 0`,
  nodes: `ls ${installed.data}/nodes`,
  backups: `find ${installed.data}/repository -name index`,
  version: 'ringset --version',
  command: `readlink ${installed.command}`,
  processes: `find /proc/[0-9]*/exe -lname '${installed.programs}/*' -printf '%p %l\\n'`,
  serviceFiles:
    'cd /etc/ringset && find store turn ../systemd/system/ringset-proxy.service -type f -exec sha256sum {} +',
  weed: 'weed version',
  platform: 'uname -sm',
  cores: 'nproc',
  memory: 'grep MemTotal /proc/meminfo',
  disk: `df -Pk ${installed.data} || df -Pk /var/lib`,
  sockets: 'grep -h " 0A " /proc/net/tcp /proc/net/tcp6',
  users: 'getent passwd ringset ringset-proxy ringset-store ringset-monitoring',
  unknownHosts: 'for name in $peers; do getent ahosts $name >/dev/null || echo $name; done'
}

/** The facts gathered from a machine. A value is empty if its command failed. */
export type Survey = Record<keyof typeof questions | 'host', string>

const mebibyte = 2 ** 20
/** The minimum memory. It is below 1 GiB, because a machine sold with 1 GiB reports less. */
const memoryBytesMin = 850 * mebibyte
/** Disk space for the program and its packages. */
const installBytes = 400 * mebibyte

/**
 * Gathers facts about a machine, without changing it. Throws MACHINE_FAILED. @param peers hostnames
 * that the machine must be able to resolve.
 */
export async function survey(
  shell: Shell,
  host: string,
  peers: readonly string[] = []
): Promise<Survey> {
  const lines = Object.entries(questions).map(
    ([name, command]) => `echo "=${name} $({ ${command}; } 2>/dev/null | base64 | tr -d '\\n')"`
  )
  const output = await shell(host, [`set +e; peers='${peers.join(' ')}'`, ...lines].join('\n'))
  const answers = Object.keys(questions).map(name => {
    const answer = new RegExp(`^=${name} (.*)$`, 'm').exec(output)?.[1]
    // Fail, so that a missing result is not mistaken for an empty machine.
    if (answer === undefined)
      throw new RingsetError('MACHINE_FAILED', `cannot run commands on ${host}`, { host })
    return [name, `${Buffer.from(answer, 'base64')}`]
  })
  return { ...Object.fromEntries(answers), host }
}

/** Reads the machines, and throws DEPLOYMENT_DIFFERS unless the folder may change all of them. */
export async function surveyOwn(site: Site, hosts: readonly string[]): Promise<Survey[]> {
  const surveys: Survey[] = []
  // Visit one machine at a time, because ssh and sudo may prompt for input.
  for (const host of hosts) {
    const found = await survey(site.shell, host, hosts)
    const text = conflictOf(site.directory, found)
    if (text !== undefined) throw new RingsetError('DEPLOYMENT_DIFFERS', text, { host })
    surveys.push(found)
  }
  return surveys
}

/** Returns the reason why this folder must not be installed on the machine, if there is one. */
export function conflictOf(directory: string, found: Survey): string | undefined {
  const { host, revisions } = found
  if (revisions !== '' && readRevisions(directory).startsWith(revisions)) return undefined
  if (revisions === '' && found.config === '') return undefined
  const own = textOf(dataFolder(directory).trustFile) ?? ''
  const isRelated = pemBlocks(found.trust, 'CERTIFICATE').some(block => own.includes(block))
  if (found.trust === '') {
    return `${host} was removed from an unknown or newer deployment: to use it again, delete its data and /etc/ringset`
  }
  if (!isRelated) return `${host} belongs to a different deployment than ${directory}`
  const older = `${directory} is older than the deployment on ${host}`
  const present = earlierConfig(found.config)
  const { config, setup } = readDeployment(directory)
  const lacking = present
    ? hostsOf(present).filter(name => !hostsOf(config, setup).includes(name))
    : []
  if (lacking.length > 0) return `${older}, which also has ${lacking.join(', ')}`
  // Without revisions, only the machines and the store can be compared.
  const storeOf = ({ files }: ClusterConfig) => files.s3.url ?? files.folder
  if (revisions !== '' || (present && storeOf(present) !== storeOf(config))) return older
  return undefined
}

/**
 * Throws USAGE if the public address was edited by hand, because other fields and the certificate
 * depend on it.
 */
export function mustKeepDomain({ directory }: Site, surveys: readonly Survey[]): void {
  if (existsSync(pathsOf(directory).change)) return
  const wanted = readDeployment(directory).config.entry.publicUrl
  const inUse = surveys.filter(({ data }) => data !== '')
  const urls = inUse.flatMap(({ config }) => earlierConfig(config)?.entry.publicUrl ?? [])
  if (urls.length === 0 || urls.includes(wanted!)) return
  throw new RingsetError(
    'USAGE',
    `\`entry.publicUrl\` is currently ${urls[0]}: change it with \`ringset deploy domain ` +
      `${shellWord(`${wanted}`)}\``
  )
}

/** Throws MACHINE_UNFIT if the nodes would start without their previous data. */
export function mustKeepData({ directory, onWarning }: Site, surveys: readonly Survey[]): void {
  const { config } = readDeployment(directory)
  const present = surveys.flatMap(found => earlierConfig(found.config) ?? [])[0]
  if (present === undefined) return
  const withData = surveys.flatMap(({ nodes }) => nodes.split('\n').filter(Boolean))
  const replicasOf = ({ roles }: NodeConfig) =>
    roles.flatMap(role => ('replica' in role ? endpointOf(role) : []))
  for (const node of config.nodes.filter(({ id }) => !withData.includes(id))) {
    const former = present.nodes.find(other =>
      replicasOf(other).some(replica => replicasOf(node).includes(replica))
    )
    if (former === undefined || !withData.includes(former.id)) continue
    const text = `node ${node.id} would start empty, because its data belongs to node ${former.id}: nodes cannot be renamed`
    throw new RingsetError('MACHINE_UNFIT', text)
  }
  if (withData.length > 0 || surveys.length < hostsOf(config).length) return
  const remedy = '`ringset restore latest` restores a backup'
  if (surveys.every(({ backups }) => backups === '')) {
    onWarning(`the nodes have no data, so the cluster starts empty; ${remedy}`)
    return
  }
  const text = `the nodes have lost their data: ${remedy}. To start empty, move ${installed.data}/repository away`
  throw new RingsetError('MACHINE_UNFIT', text)
}

/** The archive to install, if the machine does not have it yet. */
export function archiveFor({ archive }: Site, found: Survey): Archive | undefined {
  const isNeeded =
    archive?.platform === found.platform.trim() && found.command.trim() !== commandOf(archive)
  return isNeeded ? archive : undefined
}

/** What an installation would change on one machine. */
export function changesOn(site: Site, found: Survey): string[] {
  const next = readSources(site.directory)
  const before = parseSources(found.sources) ?? {
    ...next,
    'cluster.yaml': Buffer.from(found.config).toString('base64')
  }
  const archive = archiveFor(site, found)
  return [
    ...(archive ? [`the program: ${found.version.trim() || 'none'} → ${archive.id}`] : []),
    ...(found.config === '' ? ['a new installation'] : differences(before, next)),
    ...restartLines(site, found)
  ]
}

/** What an installation would change. Machines with the same changes are grouped. */
export function changeLines(site: Site, surveys: readonly Survey[]): string[] {
  const hostsByText = new Map<string, string[]>()
  for (const found of surveys) {
    const text = changesOn(site, found).join('\n') || 'none'
    hostsByText.set(text, [...(hostsByText.get(text) ?? []), found.host])
  }
  return [...hostsByText].flatMap(([text, hosts]) => [
    `changes on ${hosts.join(', ')}:`,
    ...text.split('\n').map(line => `  ${line}`)
  ])
}

/** install.sh restarts a service if one of these files changes. */
const restartedServices = {
  'store/': 'SeaweedFS restarts, which can interrupt uploads and delay downloads',
  'turn/': 'the TURN server restarts, which interrupts the calls that it relays',
  'ringset-proxy.service': 'nginx restarts, and the clients of this machine reconnect'
}

/**
 * Describes the services that an installation would restart. The machine's folder must be up to
 * date.
 */
function restartLines({ directory }: Site, { host, serviceFiles }: Survey): string[] {
  const folder = join(pathsOf(directory).machines, host)
  if (!existsSync(folder)) return []
  const present = serviceFiles.replace('../systemd/system/', '').split('\n')
  const next = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(name => statSync(join(folder, name)).isFile())
    .map(name => `${hashOf(readFileSync(join(folder, name)))}  ${name}`)
  return Object.entries(restartedServices).flatMap(([prefix, text]) => {
    const [before, after] = [present, next].map(lines =>
      lines
        .filter(line => line.includes(`  ${prefix}`))
        .sort()
        .join()
    )
    return before !== '' && after !== '' && before !== after ? text : []
  })
}

const hashOf = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex')

/** A machine that is not in the configuration yet is assumed to resemble the first machine. */
function modelHost(config: ClusterConfig, name: string): string {
  return hostsOf(config).includes(name) ? name : hostsOf(config)[0]!
}

/** The TCP ports of a machine. */
function portsOn(config: ClusterConfig, setup: Setup, name: string): number[] {
  const host = modelHost(config, name)
  const proxy = proxyFiles(config, { ...setup, host, thumbprint: setup.acme && '-' })
  return [
    ...listenPorts(proxy['proxy/nginx.conf']),
    ...Object.values(monitoringPorts),
    ...config.nodes.flatMap(node =>
      node.host === host ? portsOf(node).map(({ port }) => port) : []
    ),
    ...(setup.seaweedfs?.includes(name) ? Object.values(storePorts) : [])
  ]
}

/** Older versions lack options and shell commands that a deployment uses. */
const oldestStore = '4.18'

export function storeProblems({ weed, data }: Pick<Survey, 'weed' | 'data'>): string[] {
  const found = /^version \S+ (\d+\.\d+)/m.exec(weed)?.[1]
  if (found === undefined) return ['install the SeaweedFS `weed` binary first']
  // A store that is in use must not block its own repair or upgrade.
  const isInUse = data.includes('ringset-store')
  const isOld = found.localeCompare(oldestStore, 'en', { numeric: true }) < 0
  return isOld && !isInUse ? [`SeaweedFS ${found} is too old: install ${oldestStore} or later`] : []
}

/** Throws MACHINE_UNFIT with all problems. @param storeHosts the SeaweedFS machines. */
export function mustBeFit(
  site: Site,
  surveys: readonly Survey[],
  storeHosts?: readonly string[]
): void {
  const { config, setup: present } = readDeployment(site.directory)
  const setup = storeHosts?.length ? { ...present, seaweedfs: [...storeHosts] } : present
  const problems = surveys.flatMap(found =>
    [
      ...programProblems(site, found),
      ...portProblems(found, portsOn(config, setup, found.host)),
      ...(setup.seaweedfs?.includes(found.host) ? storeProblems(found) : []),
      // Run these checks only on a new machine, so that they cannot block the repair of one in use.
      ...(found.data === '' ? newMachineProblems(found, config) : [])
    ].map(text => `${found.host}: ${text}`)
  )
  if (problems.length > 0) throw new RingsetError('MACHINE_UNFIT', problems.join('\n'))
}

/** Warns about machines whose cores or memory do not fit their processes. */
export function warnAboutSizes(site: Site, surveys: readonly Survey[]): void {
  const { config, setup } = readDeployment(site.directory)
  for (const found of surveys) {
    for (const text of sizeWarnings(found, config, setup)) site.onWarning(`${found.host}: ${text}`)
  }
}

function sizeWarnings(found: Survey, config: ClusterConfig, setup: Setup): string[] {
  const host = modelHost(config, found.host)
  const processCount = config.nodes.filter(node => node.host === host).length
  const cores = Number(found.cores)
  const isNew = found.data === ''
  const ofCores =
    cores >= 1 && coresWarning({ cores, plannedCores: setup.cores, processCount, isNew })
  const warnings = ofCores ? [ofCores] : []
  const memoryBytes = memoryBytesOf(found)
  if (isNew && memoryBytes < processCount * memoryBytesMin) {
    warnings.push(
      `it has ${mebibytes(memoryBytes)} of memory for ${processCount} processes: plan 1 GiB for each`
    )
  }
  return warnings
}

const memoryBytesOf = ({ memory }: Survey): number => 1024 * Number(/\d+/.exec(memory)?.[0])
const mebibytes = (bytes: number): string => `${Math.round(bytes / mebibyte)} MiB`

function programProblems(site: Site, found: Survey): string[] {
  const platform = found.platform.trim()
  const present = found.version.trim()
  const wanted = site.archive?.version ?? version
  if (wanted !== version) {
    return [
      `the archive has version ${wanted}: unpack it, and run this command with its \`ringset\``
    ]
  }
  if (site.archive?.platform !== platform && present !== wanted) {
    return [`it needs ringset ${wanted}: specify the archive for ${platform} with --archive`]
  }
  const isNewer = compareVersions(present, wanted) > 0
  if (!isNewer || site.mayDowngrade) return []
  return [`it has the newer version ${present}: use that version, or add --downgrade`]
}

function portProblems({ sockets, users }: Survey, ports: readonly number[]): string[] {
  const own = users.split('\n').map(line => line.split(':')[2])
  const taken = sockets.split('\n').flatMap(line => {
    const [, address, , , , , , uid] = line.trim().split(/\s+/)
    return address && !own.includes(uid) ? Number.parseInt(address.split(':')[1]!, 16) : []
  })
  return [...new Set(ports)]
    .filter(port => taken.includes(port))
    .map(port => {
      const remedy =
        port === 80 || port === 443
          ? 'stop that web server, or keep it with `deploy init --behind`'
          : 'stop it'
      return `another program is using port ${port} (see \`ss -ltnp\`): ${remedy}`
    })
}

function newMachineProblems(found: Survey, { storage }: ClusterConfig): string[] {
  const memoryBytes = memoryBytesOf(found)
  const freeBytes = 1024 * Number(/(\d+) +\d+%/.exec(found.disk)?.[1])
  const neededBytes = 2 * storage.reserveBytes + installBytes
  const problems = found.unknownHosts
    .split('\n')
    .flatMap(name => (name ? `it cannot resolve ${name}: add a DNS record` : []))
  if (memoryBytes < memoryBytesMin)
    problems.push(`it has ${mebibytes(memoryBytes)} of memory, but needs 1 GiB`)
  if (freeBytes < neededBytes) {
    problems.push(
      `it has ${mebibytes(freeBytes)} free for ${installed.data}, but needs ${mebibytes(neededBytes)}`
    )
  }
  return problems
}
