import {
  type ClusterOptions,
  type JsonOptions,
  seconds,
  wholeNumber,
  withCluster,
  withControl,
  withExample
} from '@ringset/operations/cli'
import { type DrainReport, TransferOperator } from '@ringset/operations/operators'
import { note, ProgressLine, print, printJson } from '@ringset/operations/terminal'
import { type Command, InvalidArgumentError } from 'commander'
import { drainProgressText } from '../../output/drain-progress.ts'

interface DrainOptions extends ClusterOptions {
  readonly over?: number
  readonly threshold?: number
  readonly force?: true
}

function windowSeconds(text: string): number {
  const value = seconds(text)
  if (value <= 86_400) return value
  throw new InvalidArgumentError('It must be at most one day.')
}

/**
 * @command node gateway: drain a gateway, or cancel its drain
 * @order 70
 * @json node gateway drain, node gateway undrain: `{transfer, node, state, connections, moved,
 * seconds, changed}`
 */
export function configureTransfer(command: Command): void {
  withExample(command, 'ringset node gateway drain s1-t1', 'ringset node gateway undrain s1-t1')
  const drain = command
    .command('drain <id>')
    .description(
      "move the gateway's clients to the other gateways in its set, and accept no new ones"
    )
    .option(
      '--over <seconds>',
      'spread the disconnections over this time (default: 2 s, or 1 s per 500 clients)',
      windowSeconds
    )
    .option(
      '--threshold <n>',
      'finish when at most this number of connections is left (default: 0)',
      wholeNumber(0, 1_000_000)
    )
    .option('--force', 'drain even if no other gateway in the set is up')
  withCluster(drain, 'ringset node gateway drain s1-t1 --over 60')
  drain.action((id: string, options: DrainOptions) => runDrain(id, options))
  const undrain = command
    .command('undrain <id>')
    .description('cancel the drain of a gateway: it accepts clients again')
  withCluster(undrain, 'ringset node gateway undrain s1-t1')
  undrain.action(async (id: string, options: ClusterOptions) => {
    report(
      options,
      await withControl(options, control => new TransferOperator(control).undrain(id))
    )
  })
}

async function runDrain(id: string, options: DrainOptions): Promise<void> {
  const { over, threshold, force } = options
  const view = new ProgressLine('Ctrl-C stops waiting, not the drain')
  const drained = await withControl(options, control =>
    new TransferOperator(control).drain(id, {
      overMs: over === undefined ? undefined : Math.ceil(over * 1_000),
      threshold,
      force,
      onProgress: progress => view.show(`${id}: ${drainProgressText(progress)}`)
    })
  ).finally(() => view.end())
  report(options, drained)
  if (!options.json)
    note(`next: ringset node stop ${drained.node}, or ringset node gateway undrain ${id}`)
}

function report({ json }: JsonOptions, done: DrainReport): void {
  if (json) printJson(done)
  else print(drainText(done))
}

function drainText({ transfer, state, connections, moved, seconds, changed }: DrainReport): string {
  const left = `${connections} ${connections === 1 ? 'connection' : 'connections'}`
  if (state === 'up') {
    if (!changed) return `${transfer} already accepts clients, ${left}`
    return `${transfer} accepts clients again, ${left}; ${moved} had moved`
  }
  const already = changed ? '' : ' already'
  return `${transfer} drains${already}: ${moved} moved, ${left} left, ${seconds.toFixed(1)} s`
}
