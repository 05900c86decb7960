import { channel } from 'node:diagnostics_channel'
import { resolve } from 'node:path'
import { RingsetError } from '@ringset/base'
import { type ClusterConfig, dataFolder, type NodeConfig } from '@ringset/control/config'
import { nodeFeatures } from '@ringset/features/node'
import { toolFeatures } from '@ringset/features/tools'
import {
  type DataOptions,
  type JsonOptions,
  withData,
  withExample,
  withFoundData,
  withJson,
  withSecrets
} from '@ringset/operations/cli'
import {
  checkRepository,
  isSupervised,
  type RunningCluster,
  recordStart,
  refuseOtherOwner,
  restartExitCode,
  restartsAfterFailure,
  type StopReport
} from '@ringset/operations/launch'
import {
  clean,
  exitCodes,
  note,
  print,
  printJson,
  reportFailure,
  StopSignals,
  withDiskFault
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { interruptionLine, stopText } from '../../output/stop-text.ts'

/**
 * The delay before the code cache is saved. The node has joined its cluster by then, so the cache
 * includes the code for joining.
 */
const warmUpMs = 5_000

type NodeOptions = DataOptions & JsonOptions
type RunOptions = DataOptions & { readonly config: string; readonly secrets?: string }

/**
 * @command node: list, drain, restart or stop nodes; read logs
 * @order 60
 * @heading Operate
 * @json node run, deploy relay run, chat open, chaos lab, completion: –
 * @json node start, node resume: `{id, pid, state}`
 * @json node stop, node kill: `{id, pid, state, ms, interruptions}`
 * @json node pause: `{id, pid, state, interruptions}`
 */
export function configureNode(command: Command): void {
  withExample(command, 'ringset node kill s1-a', 'ringset node start s1-a')
  const run = command
    .command('run <id>')
    .description(
      'run one node in the foreground, for systemd and containers; the log goes to stdout'
    )
    .requiredOption('-c, --config <file>', 'configuration file')
  withExample(
    withSecrets(withData(run)),
    'ringset node run s1-a -c cluster-configs/local.yaml --data /var/lib/ringset'
  )
  run.action((id: string, options: RunOptions) => runHere(id, leaveWorkingFolder(options)))

  add(
    command,
    'start',
    'start a stopped node of a cluster that `up` started',
    async (cluster, id) => {
      await cluster.startNode(id).catch(error => {
        throw withDiskFault(error, dataFolder(cluster.dataDirectory).nodeFolder(id))
      })
      return { text: `started ${id}`, report: { state: 'running' } }
    }
  )
  add(
    command,
    'stop',
    'stop a node gracefully (SIGTERM)',
    interrupting(async (cluster, id) => ended(await cluster.stopNode(id)))
  )
  add(
    command,
    'kill',
    'kill a node (SIGKILL)',
    interrupting(async (cluster, id) => ended(await cluster.killNode(id)))
  )
  add(
    command,
    'pause',
    'suspend a node (SIGSTOP)',
    interrupting(async (cluster, id) => {
      cluster.pauseNode(id)
      return { text: `paused ${id}`, report: { state: 'paused' } }
    })
  )
  add(command, 'resume', 'resume a suspended node (SIGCONT)', async (cluster, id) => {
    cluster.resumeNode(id)
    return { text: `resumed ${id}`, report: { state: 'running' } }
  })
}

interface Outcome {
  readonly text: string
  readonly report: object
  /** Lines for stderr. */
  readonly notes?: readonly string[]
}

type Work = (cluster: RunningCluster, id: string) => Promise<Outcome>

/** Adds what stops working to the outcome. These commands are never refused, like signals. */
function interrupting(work: Work): Work {
  return async (cluster, id) => {
    const { interruptionsOf } = await import('@ringset/control/health')
    const sample = await cluster.control.sample({ isBrief: true })
    const interruptions = interruptionsOf(sample, [id]).map(({ text }) => text)
    const { text, report } = await work(cluster, id)
    const notes = interruptions.map(interruptionLine)
    return { text, report: { ...report, interruptions }, notes }
  }
}

function add(parent: Command, verb: string, summary: string, work: Work): void {
  const command = parent.command(`${verb} <id>`).description(summary)
  withExample(withJson(withFoundData(command)), `ringset node ${verb} s1-a`)
  command.action(async (id: string, { data, json }: NodeOptions) => {
    const { openCluster } = await import('@ringset/operations/launch')
    using cluster = openCluster(data)
    const { text, report, notes = [] } = await work(cluster, id)
    const pid = cluster.processes().find(node => node.id === id)?.pid ?? 0
    if (json) return printJson({ id, pid, ...report })
    print(text)
    for (const line of notes) note(clean(line))
  })
}

function ended(report: StopReport): Outcome {
  if (report.how === 'stuck') process.exitCode = exitCodes.refused
  return { text: stopText(report), report: { state: report.how, ms: report.ms } }
}

/**
 * Returns the options with absolute paths. A node may outlive the folder in which it was started,
 * and Node.js cannot start threads in a process whose working folder was deleted.
 */
function leaveWorkingFolder({ data, config, secrets }: RunOptions): RunOptions {
  const paths = { data: resolve(data), config: resolve(config) }
  const options = secrets === undefined ? paths : { ...paths, secrets: resolve(secrets) }
  process.chdir('/')
  return options
}

async function runHere(id: string, options: RunOptions): Promise<void> {
  const { loadConfig } = await import('@ringset/control/config')
  const config = loadConfig(options.config)
  const own = config.nodes.find(node => node.id === id)
  if (own === undefined) {
    const known = config.nodes.map(node => node.id).join(', ')
    throw new RingsetError(
      'NODE_UNKNOWN',
      `${options.config} has no node ${id}; its nodes are ${known}`
    )
  }
  // Check only under sudo, because a supervisor may run the node as root on purpose, for example on
  // a container's volume.
  if (process.env.SUDO_UID !== undefined) refuseOtherOwner(dataFolder(options.data))
  const { tuneV8 } = await import('@ringset/node/v8-flags')
  const { runNode } = await import('@ringset/node/run')
  let exitCode = 0
  const restart = (): void => {
    exitCode = restartExitCode
  }
  const onRestart = isSupervised() ? restart : undefined
  const node = await runNode({
    config,
    configFile: options.config,
    checkRepository: clusterId => checkRepository(options.config, options.data, clusterId),
    nodeId: id,
    features: nodeFeatures,
    dataDirectory: options.data,
    secretsDirectory: options.secrets,
    onRestart,
    startConsole: async (parts, routes, directory, administration) => {
      const { startConsole } = await import('@ringset/operations/console')
      const places = { dataDirectory: options.data, configFile: options.config }
      return startConsole({
        parts,
        routes,
        directory,
        administration,
        ...places,
        features: toolFeatures,
        isLocal: !isSupervised()
      })
    }
  }).catch(error => failToStart(error, config, own, options))
  setTimeout(() => {
    channel('ringset:started').publish(id)
    // Change the flags only now, because V8 accepts cached code only under the flags it was
    // compiled with.
    tuneV8()
  }, warmUpMs).unref()
  recordStart(dataFolder(options.data), own, options.config, options.secrets)
  const { stop } = new StopSignals()
  stop.addEventListener('abort', () => void node.stop().catch(() => {}))
  // Exits even if something keeps the event loop busy after the node has stopped or failed.
  const folder = dataFolder(options.data).nodeFolder(id)
  await node.stopped.catch(error =>
    process.exit(reportFailure(withDiskFault(error, folder), false))
  )
  process.exit(exitCode)
}

/** Throws the error, unless it is better to wait for the disk: see await-disk.ts. */
async function failToStart(
  error: unknown,
  config: ClusterConfig,
  node: NodeConfig,
  { data, secrets = data }: RunOptions
): Promise<never> {
  const folder = dataFolder(data).nodeFolder(node.id)
  const failure = withDiskFault(error, folder)
  if (failure.facts.fault === undefined || !restartsAfterFailure()) throw failure
  const exitCode = reportFailure(failure, false)
  const { awaitDisk } = await import('@ringset/node/run')
  const { stop: signal } = new StopSignals()
  await awaitDisk({ config, node, folder, secretsDirectory: secrets, signal }).catch(() =>
    process.exit(exitCode)
  )
  process.exit(signal.aborted ? 0 : restartExitCode)
}
