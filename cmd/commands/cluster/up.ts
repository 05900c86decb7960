import { existsSync } from 'node:fs'
import { hostPort, RingsetError, shellWord } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { parseJson } from '@ringset/base/input'
import {
  apiUrls,
  type ClusterConfigInput,
  checkConfigText,
  clientAddresses,
  dataFolder,
  defaultDataDirectory,
  foundDeployment,
  installed,
  readYaml
} from '@ringset/control/config'
import { fencedRaftGroups } from '@ringset/control/health'
import { packagePath } from '@ringset/control/machine'
import { type ClusterStatus, clusterStatus } from '@ringset/control/status'
import {
  type DataOptions,
  type JsonOptions,
  withData,
  withExample,
  withJson
} from '@ringset/operations/cli'
import {
  onFreePorts,
  type RunningCluster,
  startCluster,
  unlistedSets
} from '@ringset/operations/launch'
import {
  canRedraw,
  durationText,
  exitCodes,
  LiveView,
  note,
  paint,
  print,
  printJson,
  printText,
  program,
  StopSignals
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { clusterEvents } from '../../output/cluster-events.ts'
import { type Picture, pictureOf } from '../../output/rates.ts'
import { StartProgress } from '../../output/start-progress.ts'
import { statusLines, upgradeLines, webAddresses } from '../../output/status-lines.ts'
import { stopText } from '../../output/stop-text.ts'
import { noteWarnings } from '../../output/warnings.ts'
import { consoleLinks } from '../users/console.ts'

interface UpOptions extends DataOptions, JsonOptions {
  readonly config?: string
  readonly detach?: true
  readonly freePorts?: true
  readonly override?: string
}

const refreshMs = 1000

/**
 * @command up: start a local cluster
 * @order 10
 * @heading Start and observe
 * @json up: `{cluster, data, epoch, nodes: [{id, pid, roles, addresses: {peer, control,
 * clients}}], sets: [{id, leader}], web, api}`
 */
export function configureUp(command: Command): void {
  command
    .option(
      '-c, --config <file>',
      'configuration file (default: the one last used with this data directory, or two sets of three nodes)'
    )
    .option(
      '--free-ports',
      'use free ports instead of the configured ones; requires a new data directory'
    )
    .option(
      '--override <json>',
      'with --free-ports: fields that replace those of the configuration'
    )
    .option('--detach', 'leave the cluster running in the background and return')
  withExample(
    withJson(withData(command)),
    'ringset up',
    'ringset up -c cluster-configs/single.yaml --data /tmp/one --detach'
  )
  command.action((options: UpOptions) => {
    if (command.getOptionValueSource('data') === 'default') refuseBesideDeployment()
    return up(options)
  })
}

/** A local cluster in the default directory would receive the commands meant for a deployment. */
function refuseBesideDeployment(): void {
  const found = foundDeployment()
  if (found === undefined) return
  const [place, start] =
    found === installed.data
      ? ['this machine belongs to a deployment', 'systemctl start ringset.target']
      : [`the folder ${found} has a deployment`, 'ringset deploy install']
  const remedy = `To start the deployment, run \`${start}\`; \`ringset doctor\` shows why it is down. For a separate cluster, run \`ringset up --data DIR --free-ports\`.`
  throw new RingsetError('DEPLOYED', `${place}, and \`up\` would start a second cluster`, {
    remedy
  })
}

/** Replaces the fields of each section that `json` names. `startCluster` checks the result. */
function overridden(config: ClusterConfigInput, json = '{}'): ClusterConfigInput {
  const isSection = (value: unknown): value is object => value?.constructor === Object
  const given = parseJson(json)
  if (!isSection(given)) throw new RingsetError('USAGE', '--override must be a JSON object')
  const sections = Object.entries(given).map(([name, fields]) => [
    name,
    isSection(fields) ? { ...Reflect.get(config, name), ...fields } : fields
  ])
  return { ...config, ...Object.fromEntries(sections) }
}

async function up(options: UpOptions): Promise<void> {
  if (options.override !== undefined && !options.freePorts)
    throw new RingsetError('USAGE', '--override needs --free-ports')
  using signals = new StopSignals({ exitsOnHurry: false })
  const progress = new StartProgress()
  const startMs = performance.now()
  const config = options.config ?? usualConfig(options.data)
  noteWarnings(config, checkConfigText(readYaml(config)).warnings)
  if (options.freePorts && existsSync(dataFolder(options.data).configFile)) {
    throw new RingsetError(
      'USAGE',
      `the cluster in ${options.data} already has ports assigned: omit --free-ports`
    )
  }
  // Stop when the IPC parent, such as `ringset/testing`, exits, so that no cluster is left behind.
  process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'))
  process.channel?.unref()
  using cluster = await startCluster({
    config: options.freePorts ? overridden(await onFreePorts(config), options.override) : config,
    dataDirectory: options.data,
    signal: signals.stop,
    hurry: signals.hurry,
    onProgress: readiness => progress.show(readiness)
  }).finally(() => progress.end())
  const sample = await cluster.control.sample()
  const status = clusterStatus(sample)
  const fenced = fencedRaftGroups(status)
  for (const { text, remedy } of fenced) note(`${text}; ${remedy}`)
  if (options.json) printJson(upReport(cluster, status))
  else if (fenced.length === 0)
    welcome(options.data, cluster, status, performance.now() - startMs).forEach(printText)
  for (const id of unlistedSets(cluster.config, sample)) {
    note(
      `set ${id} is not part of the cluster yet: run \`ringset set add ${id}\` or \`ringset set remove ${id}\``
    )
  }
  if (options.detach) return mustServe(status, fenced)
  await watch(cluster, signals.stop, options.json === true)
  const stopped = await cluster.stopAll({
    onlyOwn: true,
    hurry: signals.hurry,
    onStopped: report => note(stopText(report))
  })
  if (stopped.some(({ how }) => how === 'stuck')) process.exitCode = exitCodes.refused
  // `ringset down` in another terminal removes the nodes from the record before they stop.
  if (!signals.stop.aborted && stopped.some(({ how }) => how === 'gone')) {
    throw new RingsetError('NODE_FAILED', 'all nodes exited unexpectedly')
  }
}

/** Throws if a group needs an operator. The nodes keep running, because a recovery needs them. */
function mustServe({ arbiter, sets }: ClusterStatus, fenced: readonly { id: string }[]): void {
  const groups = [{ id: '', state: '', router: arbiter }, ...sets]
  const stopped = groups.filter(
    ({ id, state, router }) =>
      (state === 'lost' || fenced.some(group => group.id === id)) &&
      (router.leader === null || state === 'fenced')
  )
  if (stopped.length === 0) return
  const names = stopped.map(({ id }) => (id === '' ? 'the arbiter group' : `set ${id}`))
  const text = `the nodes are running, but no leader serves ${names.join(', ')}`
  const remedy = 'Run `ringset doctor` for the cause, and `ringset recover` to repair it.'
  throw new RingsetError('NO_LEADER', text, { remedy })
}

function usualConfig(data: string): string {
  const { configFile } = dataFolder(data)
  return existsSync(configFile) ? configFile : defaultConfig()
}

function defaultConfig(): string {
  return packagePath('cluster-configs', 'local.yaml')
}

/** Runs until a stop is requested or all nodes were stopped by another command. */
async function watch(cluster: RunningCluster, stop: AbortSignal, json: boolean): Promise<void> {
  const view = canRedraw(process.stdout) && !json ? new LiveView(process.stdout) : undefined
  let picture: Picture | undefined
  const isAlive = () =>
    !cluster.isStartedElsewhere() && cluster.processes().some(({ id }) => cluster.isRunning(id))
  while (!stop.aborted && isAlive()) {
    cluster.refresh()
    const former = picture
    picture = pictureOf(await cluster.control.sample(), former)
    if (view !== undefined) {
      // In a small terminal, the view displaces the links, and loses its own last lines.
      const hint = 'press Ctrl-C to stop the cluster; `ringset console` prints the console link'
      view.draw(['', paint(hint, 'dim'), ...statusLines(picture, true)])
    } else if (former !== undefined && !json) {
      for (const event of clusterEvents(former.status, picture.status)) {
        print(`${new Date().toISOString()} ${event}`)
      }
    }
    await pause(refreshMs, stop)
  }
}

function upReport(cluster: RunningCluster, status: ClusterStatus) {
  return {
    cluster: status.cluster,
    data: cluster.dataDirectory,
    epoch: status.epoch,
    nodes: cluster.config.nodes.map(({ id, host, peerPort, controlPort, roles }) => ({
      id,
      pid: status.nodes.find(node => node.id === id)?.pid ?? 0,
      roles: status.nodes.find(node => node.id === id)?.roles ?? [],
      addresses: {
        peer: hostPort(host, peerPort),
        control: hostPort(host, controlPort),
        clients: roles.flatMap(role => clientAddresses(cluster.config, host, role))
      }
    })),
    sets: status.sets.map(({ id, router }) => ({ id, leader: router.leader })),
    web: status.entries.map(({ url }) => url),
    api: apiUrls(cluster.config),
    console: consoleLinks(cluster, status)
  }
}

function welcome(
  data: string,
  cluster: RunningCluster,
  status: ClusterStatus,
  tookMs: number
): string[] {
  const where = data === defaultDataDirectory ? '' : ` --data ${shellWord(data)}`
  const led = status.sets.filter(({ router }) => router.leader !== null)
  const gateways = led.map(({ id, router, transfers }) => {
    const addresses = transfers.flatMap(transfer => transfer.addresses).join(' ')
    return `  set ${paint(id, 'bold')}  leader ${router.leader}, clients connect to ${addresses}`
  })
  const { length: processes } = status.nodes
  const leader = led[0]?.router.leader
  return [
    `${paint('ready', 'green')} in ${durationText(tookMs)}: cluster ${paint(status.cluster, 'bold')}, ${processes === 1 ? 'one process' : `${processes} processes`}, epoch ${status.epoch}, data in ${data}`,
    ...gateways,
    ...webAddresses(status)
      .slice(0, 1)
      .map(url => `open ${paint(url, 'bold')} in a browser and chat`),
    ...consoleLinks(cluster, status)
      .slice(0, 1)
      .map(url => `watch the cluster at ${paint(url, 'bold')}`),
    ...upgradeLines(status),
    'try next:',
    ...[
      ...(cluster.config.entry.signIn === 'accounts'
        ? ['user invite ann --name "Ann Lee" --role administrator', 'user list']
        : ['listen --as bob', 'send --as ann --to bob "hello"']),
      'status',
      // A single-process cluster cannot be restarted with `node start`.
      ...(processes > 1 && leader ? [`node kill ${leader}`] : []),
      'down'
    ].map(words => `  ${program()} ${words}${where}`)
  ]
}
