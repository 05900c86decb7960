import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import {
  type ClusterOptions,
  seconds,
  wholeNumber,
  withCluster,
  withControl
} from '@ringset/operations/cli'
import {
  canRedraw,
  LiveView,
  paint,
  print,
  printJsonLine,
  StopSignals
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { type Picture, pictureOf } from '../../output/rates.ts'
import { statusLines } from '../../output/status-lines.ts'
import { topJson, topLine } from '../../output/top-lines.ts'

interface TopOptions extends ClusterOptions {
  readonly interval: number
  readonly count?: number
}

/**
 * @command node top: show live rates of the cluster
 * @order 30
 * @json node top: one object per line: `{at, cluster, epoch, arbiter: {leader, term}, connections,
 * perSecond: {messages, acks, pushes, commits}, sets: [{id, state, leader, term, commit,
 * connections, users, perSecond}], nodes: [{id, state, cores, rssBytes, eventLoopP99Ms}]}`
 */
export function configureTop(command: Command): void {
  command
    .option('--interval <seconds>', 'time between two samples', seconds, 1)
    .option('--count <n>', 'number of samples (default: until Ctrl-C)', wholeNumber(1, 1_000_000))
  withCluster(
    command,
    'ringset node top',
    'ringset node top --interval 10 >> top.log',
    'ringset node top --json --count 1'
  )
  command.action((options: TopOptions) => withControl(options, control => top(control, options)))
}

async function top(control: ClusterControl, options: TopOptions): Promise<void> {
  const { json, interval, count = Number.POSITIVE_INFINITY } = options
  using signals = new StopSignals()
  const live = canRedraw(process.stdout) && !json ? new LiveView(process.stdout) : undefined
  let picture = pictureOf(await firstLook(control))
  for (let looks = 0; looks < count; looks++) {
    const waitMs = picture.atMs + interval * 1_000 - performance.now()
    await pause(waitMs, signals.stop)
    if (signals.stop.aborted) return
    picture = pictureOf(await look(control), picture)
    if (json) printJsonLine(topJson(picture))
    else if (live === undefined) print(topLine(picture))
    else live.draw(view(picture))
  }
}

/**
 * Takes the first sample, and throws UNREACHABLE if no node responds. Later samples show
 * unreachable nodes instead.
 */
async function firstLook(control: ClusterControl): Promise<ClusterSample> {
  const sample = await look(control)
  if (sample.nodes.some(({ status }) => status !== undefined)) return sample
  throw new RingsetError(sample.nodes[0]?.error ?? 'UNREACHABLE', 'no cluster node is responding')
}

/** Finds nodes that were added since the last sample. */
async function look(control: ClusterControl): Promise<ClusterSample> {
  const sample = await control.sample()
  const known = new Map(sample.nodes.map(node => [node.id, node]))
  const told = sample.nodes.flatMap(({ status }) => status?.nodes ?? [])
  const added = told.filter(({ id }) => !known.has(id))
  if (added.length > 0) control.setNodes([...sample.nodes, ...added])
  return sample
}

function view(picture: Picture): string[] {
  const hint = paint(`${new Date().toLocaleTimeString()}  Ctrl-C exits`, 'dim')
  return [...statusLines(picture, true), '', hint]
}
