import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { hostPort, RingsetError } from '@ringset/base'
import {
  type ClusterConfig,
  type DataFolder,
  dataFolder,
  installed,
  ownSupervisor,
  readCredential
} from '@ringset/control/config'
import {
  adviceFor,
  blamesDependency,
  type Finding,
  healthOf,
  machineChecks,
  nodeChecks,
  refreshGuarantees
} from '@ringset/control/health'
import {
  ClusterControl,
  type ClusterSample,
  defaultTimeoutMs,
  issuedTable
} from '@ringset/control/interface'
import { textOf } from '@ringset/control/machine'
import { readDeployment } from '../deploy/deploy.ts'
import { readRecord } from '../launch/cluster-record.ts'
import { isRunning, logTail } from '../launch/node-process.ts'
import { secretsFolder, supervisedNodes } from '../launch/supervised.ts'
import { certificates, clientFiles, encryptedAddresses } from './client-checks.ts'
import { examineCluster, movedTo, type Surroundings } from './cluster-checks.ts'
import { copiedFolders } from './copy-checks.ts'
import { deploymentChecks, missingSigningKeys } from './deployment-checks.ts'
import { fileChecks, storedFileChecks } from './file-checks.ts'
import { fail, orOk, warn, withoutContradictions } from './finding.ts'
import {
  configuration,
  diskSpace,
  drills,
  ended,
  fileLimit,
  forgottenNodes,
  locks,
  machineFaults
} from './machine-checks.ts'
import { isHere, ports } from './port-checks.ts'
import { publicReach } from './public-checks.ts'
import { secretFiles, tenantIsolation } from './security-checks.ts'
import { inspectMachines, type RunScript } from './stopped-machines.ts'

/** A feature's active probes. They are skipped while the cluster is failing. */
export type FeatureProbe = (control: ClusterControl) => Promise<Finding[]>

export interface DoctorOptions extends Pick<Surroundings, 'checks'> {
  readonly features: readonly { doctor?(): Promise<FeatureProbe> }[]
  readonly dataDirectory: string
  /** Used instead of the configuration in the data directory. */
  readonly configFile?: string | undefined
  /**
   * Control addresses of nodes, separated by commas. Checks only the cluster, not this machine.
   */
  readonly connect?: string | undefined
  readonly credentialFile?: string | undefined
  /** The folder with the secrets, if it is not the data directory. */
  readonly secretsDirectory?: string | undefined
  /** Reaches the machines of a deployment if none of its nodes responds. */
  readonly runScript?: RunScript | undefined
}

/**
 * The timeout for a node's response. It matches that of `status`, so that both commands describe a
 * slow node in the same way.
 */
const answerMs = defaultTimeoutMs
/** The time allowed for a routing table change to reach all nodes. */
const convergeMs = 1_000

/**
 * Checks this machine, the data directory and, if it is running, the cluster. Its only side effect
 * is to upload and delete a test file. Throws only errors caused by `connect`.
 */
export async function diagnose(options: DoctorOptions): Promise<Finding[]> {
  return withoutContradictions(await runChecks(options))
}

async function runChecks(options: DoctorOptions): Promise<Finding[]> {
  const { dataDirectory, configFile, connect, credentialFile, checks } = options
  const folder = dataFolder(dataDirectory)
  const { secretsDirectory = secretsFolder(dataDirectory).root } = options
  const secrets = dataFolder(secretsDirectory)
  const credential = credentialFile ?? secrets.credentialFile
  const probes = await Promise.all(options.features.flatMap(feature => feature.doctor?.() ?? []))
  if (connect !== undefined) {
    using control = await ClusterControl.discover(
      connect,
      readCredential(credential),
      answerMs
    ).catch(error => {
      const isDeployment = textOf(folder.connectFile)?.trim() === connect
      if (!isDeployment || !['UNREACHABLE', 'TIMEOUT'].includes(error.code)) throw error
      return undefined
    })
    if (control === undefined) return stoppedDeployment(folder, options.runScript)
    const config = configFile === undefined ? undefined : configuration(configFile).config
    const around = {
      checks,
      config,
      living: new Set<string>(),
      stopped: async () => [noNodes(startAdvice())]
    }
    const sample = await control.sample()
    return [
      ...(await clusterFindings(control, sample, around, probes)),
      ...drills(folder),
      ...deploymentChecks(folder, sample)
    ]
  }
  const findings: Finding[] = []
  const [own] = supervisedNodes(folder)
  // The node of a new machine may never have started.
  const isDeployed = folder.changeFile === installed.change && existsSync(installed.config)
  const path = configFile ?? own?.configFile ?? (isDeployed ? installed.config : folder.configFile)
  if (!existsSync(path) && path === folder.configFile) {
    const text = `${folder.root} has no configuration`
    // A supervised node records its configuration only after its first successful start.
    const isInstalled = existsSync(folder.secretFile) || existsSync(folder.nodesFolder)
    const remedy = isInstalled
      ? 'specify it with -c; if a supervisor runs a node here, that node has never started: read its log'
      : 'run ringset up, or specify a configuration with -c'
    return [
      ...findings,
      fileLimit(undefined),
      (isInstalled ? fail : warn)('data-folder', text, remedy)
    ]
  }
  const { config, findings: found } = configuration(path)
  findings.push(...found, fileLimit(config), diskSpace(folder, config))
  findings.push(...secretFiles(secrets), ...locks(folder), ...drills(folder))
  if (config === undefined) return findings
  const { living, findings: started } = processes(dataDirectory)
  findings.push(...forgottenNodes(folder, config), ...clientFiles(config), ...started)
  findings.push(...copiedFolders(folder, config), ...missingSigningKeys(secrets, config.backup))
  using control = controlOf(config, credential)
  const stopped = () => stoppedHere(folder, config, options.runScript)
  if (control === undefined) {
    findings.push(...machineFaults(folder))
    return [...findings, ...(await ports(config.nodes, new Set(), living)), ...(await stopped())]
  }
  const sample = await control.sample()
  return [
    ...findings,
    ...machineFaults(folder, sample),
    ...(await ports(
      config.nodes.filter(node => !movedTo(node, sample)),
      answering(sample),
      new Set([...living, ...heard(sample)])
    )),
    ...(await clusterFindings(control, sample, { checks, config, living, stopped }, probes)),
    ...(answering(sample).size > 0 ? deploymentChecks(folder, sample) : [])
  ]
}

/** Returns undefined if there is no credential, because no node would accept a request. */
function controlOf(config: ClusterConfig, credentialFile: string): ClusterControl | undefined {
  try {
    const nodes = config.nodes.map(({ id, host, controlPort }) => ({
      id,
      controlAddress: hostPort(host, controlPort)
    }))
    const credential = readCredential(credentialFile)
    return new ClusterControl({ nodes, credential, timeoutMs: answerMs, follow: true })
  } catch (error) {
    if (error instanceof RingsetError) return undefined
    throw error
  }
}

/** The running nodes of `up`, and findings about nodes that stopped unexpectedly. */
function processes(dataDirectory: string): {
  readonly living: ReadonlySet<string>
  readonly findings: readonly Finding[]
} {
  const folder = dataFolder(dataDirectory)
  try {
    const recorded = readRecord(folder)?.nodes ?? []
    const living = new Set(recorded.filter(node => isRunning(node, folder)).map(({ id }) => id))
    if (living.size === 0) {
      // After a reboot all nodes are gone too, so only an error in the log counts as a failure.
      const failed = recorded.filter(({ id }) => logTail(id, folder).at(-1)?.startsWith('error '))
      const remedy = 'correct this error, and then run `ringset up --detach`'
      return { living, findings: failed.map(({ id }) => ({ ...ended(id, folder), remedy })) }
    }
    const findings = recorded.flatMap(({ id }) => (living.has(id) ? [] : [ended(id, folder)]))
    const all = `${living.size} processes started by \`up\` are running`
    return { living, findings: orOk(findings, 'started', all) }
  } catch (error) {
    if (!(error instanceof RingsetError)) throw error
    return { living: new Set(), findings: [fail('started', error.message, error.remedy)] }
  }
}

const answering = ({ nodes }: ClusterSample): Set<string> =>
  new Set(nodes.filter(({ status }) => status !== undefined).map(({ id }) => id))

/** Nodes that accepted the connection, even if the request failed. */
const heard = ({ nodes }: ClusterSample): string[] =>
  nodes
    .filter(({ error, fault }) => fault || (error !== 'UNREACHABLE' && error !== 'WRONG_NODE'))
    .map(({ id }) => id)

const noNodes = (remedy: string): Finding => fail('cluster', 'no node is responding', remedy)
const startAdvice = (): string => adviceFor({ nodes: [] }).startNode

/** The findings for a deployment folder none of whose nodes responds. */
async function stoppedDeployment({ root }: DataFolder, run: RunScript | undefined) {
  const { config } = readDeployment(root)
  const hosts = [...new Set(config.nodes.map(({ host }) => host))]
  const start = 'ringset deploy install'
  const found = run ? await inspectMachines(config, hosts, run, start) : []
  return [...found, noNodes(`to start them all: ${start}`)]
}

/** The findings for a data directory none of whose nodes responds. */
async function stoppedHere(folder: DataFolder, config: ClusterConfig, run: RunScript | undefined) {
  const own = supervisedNodes(folder).map(({ id }) => id)
  if (run && folder.changeFile === installed.change && ownSupervisor() === '') {
    const hosts = new Set(
      config.nodes.flatMap(({ id, host }) => (own.includes(id) || isHere(host) ? host : []))
    )
    const start = 'systemctl start ringset.target'
    const found = await inspectMachines(config, [...hosts], run, start)
    return [...found, noNodes(`run \`${start}\` on each machine`)]
  }
  const finding = noNodes(
    own.length > 0 ? startAdvice() : 'to start the cluster: ringset up --detach'
  )
  // Before the first start, `doctor` only checks that the machine is ready.
  return [existsSync(folder.nodesFolder) ? finding : { ...finding, level: 'warn' as const }]
}

/** The topics whose failures do not keep the cluster from answering a probe. */
const sideTopics = ['archive', 'backups', 'configuration', 'handlers', 'push', 'relays', 'sinks']

/** Whether a finding says that the cluster itself is failing, so a probe would only time out. */
export const stopsProbes = ({ level, check, code }: Finding): boolean =>
  level === 'fail' && !sideTopics.includes(check) && !blamesDependency(code)

async function clusterFindings(
  control: ClusterControl,
  first: ClusterSample,
  around: Omit<Surroundings, 'issued'> & {
    living: ReadonlySet<string>
    stopped(): Promise<Finding[]>
  },
  probes: readonly FeatureProbe[]
): Promise<Finding[]> {
  if (answering(first).size === 0) {
    const allStopped = around.living.size + heard(first).length === 0
    return allStopped
      ? around.stopped()
      : [...healthOf(first, [...nodeChecks, ...machineChecks]).findings]
  }
  const look = async (sample: ClusterSample): Promise<Finding[]> => {
    const issued = await issuedTable(control, sample)
    return [
      ...examineCluster(sample, { ...around, issued, dueEpoch: first.table?.epoch }),
      ...(await tenantIsolation(control, sample)),
      ...(await certificates(encryptedAddresses(sample))),
      ...(await publicReach(sample))
    ]
  }
  await refreshGuarantees(control, first)
  // Each further sample would wait for an unresponsive node again.
  const hasTimedOut = first.nodes.some(({ error }) => error === 'TIMEOUT')
  let findings = await look(hasTimedOut ? first : await control.sample())
  const settles = ({ check, level }: Finding): boolean =>
    level !== 'ok' &&
    ['tables', 'addresses', 'leaders', 'replicas', 'processes', 'service'].includes(check)
  if (!hasTimedOut && findings.some(settles)) {
    // Wait and sample again, so that transient problems can clear.
    await sleep(convergeMs)
    findings = await look(await control.sample())
  }
  if (findings.some(stopsProbes)) return findings
  return [
    ...findings,
    ...(
      await Promise.all([
        fileChecks(control, first),
        storedFileChecks(control, first),
        ...probes.map(probe => probe(control))
      ])
    ).flat()
  ]
}
