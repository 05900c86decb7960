import { shellWord } from '@ringset/base'
import { defaultDeployDirectory } from '@ringset/control/config'
import {
  inMaintenance,
  type MaintenanceOptions,
  withExample,
  withLeaseOverride
} from '@ringset/operations/cli'
import {
  type Change,
  mustBeCurrent,
  openChange,
  type Request,
  removedReplicas,
  runChange,
  withNodes
} from '@ringset/operations/machines'
import {
  isConfirmed,
  note,
  paint,
  print,
  printJson,
  withPlanOptions
} from '@ringset/operations/terminal'
import { type Command, Option } from 'commander'
import {
  atSite,
  hostList,
  type SiteOptions,
  type StoreOptions,
  siteName,
  storeOf,
  withSite,
  withStore
} from './site-options.ts'

export interface ChangeOptions extends MaintenanceOptions, SiteOptions, StoreOptions {
  readonly data: string
  readonly yes?: true
  readonly abandon?: true
  readonly site?: string
}

/**
 * @command deploy machine: add, replace or remove machines of a deployment
 * @order 10
 * @json deploy machine add, deploy machine replace, deploy machine remove, deploy machine
 * rebalance, deploy files move: `{hosts, steps, done, notes, weakened}`
 */
export function configureMachine(command: Command): void {
  const example = 'ringset deploy machine add b.example.com,c.example.com --seaweedfs'
  withExample(command, example)
  const adding = command
    .command('add')
    .description('install new machines, and give them replicas')
    .argument('<hosts>', 'names or addresses, separated by commas', hostList)
    .option('--site <name>', 'their data centre, in a deployment with sites', siteName)
  withChange(withStore(adding), example).action((add: string[], options: ChangeOptions) =>
    change(`deploy machine add ${add}`, { add, remove: [] }, options)
  )
  const replacing = command
    .command('replace')
    .description('replace a running or lost machine with a new one')
    .argument('<old>', 'its host in the configuration; separate several with commas', hostList)
    .argument('<new>', 'names or addresses, separated by commas', hostList)
    .option('--site <name>', 'their data centre (default: that of the old ones)', siteName)
  withChange(
    withStore(replacing),
    'ringset deploy machine replace c.example.com d.example.com'
  ).action((remove: string[], add: string[], options: ChangeOptions) =>
    change(`deploy machine replace ${remove} ${add}`, { add, remove }, options)
  )
  const removing = command
    .command('remove')
    .description('remove a running or lost machine, and move its work to the others')
    .argument('<hosts>', 'hosts in the configuration, separated by commas', hostList)
  withChange(removing, 'ringset deploy machine remove d.example.com').action(
    (remove: string[], options: ChangeOptions) =>
      change(`deploy machine remove ${remove}`, { add: [], remove }, options)
  )
  const spreading = command
    .command('rebalance')
    .description('spread the replicas and the file store over the sites')
  withChange(spreading, 'ringset deploy machine rebalance').action((options: ChangeOptions) =>
    change('deploy machine rebalance', { add: [], remove: [] }, options)
  )
}

export function withChange(command: Command, example: string): Command {
  command.option('--abandon', 'abandon an unfinished change, and plan from the current state')
  return withPlan(withLeaseOverride(command), example)
}

export function withPlan(command: Command, example: string): Command {
  const data = new Option('--data <dir>', 'the folder created by `deploy init`')
  withPlanOptions(command).addOption(data.env('RINGSET_DATA').default(defaultDeployDirectory))
  return withExample(withSite(command), example)
}

/** Shows the plan, and executes it once it is confirmed. */
export function change(words: string, hosts: Request, options: ChangeOptions): Promise<void> {
  const { data, abandon = false, json } = options
  const request = { ...hosts, zone: options.site, store: storeOf(options) }
  const where = options.site === undefined ? '' : ` --site ${shellWord(options.site)}`
  const place = data === defaultDeployDirectory ? '' : ` --data ${shellWord(data)}`
  return atSite(data, options, async site => {
    await mustBeCurrent(site, request, abandon)
    const absent = await removedReplicas(site, request.remove)
    const open = await openChange(
      data,
      request,
      `ringset ${words}${where}${place}`,
      abandon,
      absent
    )
    const steps = open.steps.map(({ text }) => text)
    const { weakened = [] } = open
    if (steps.length === 0) {
      const { hosts, notes } = open
      if (json) return printJson({ hosts, steps, done: 0, notes, weakened })
      if (request.add.length === 0) return print('There is nothing to move.')
      return [`This is done already. The machines are ${hosts.join(', ')}.`, ...notes].forEach(
        print
      )
    }
    if (!json) planLines(open).forEach(print)
    const yes = await isConfirmed(options)
    if (yes) {
      const run = () =>
        runChange(site, open, i => {
          if (!json) note(`step ${i + 1} of ${steps.length}: ${steps[i]}`)
        })
      await withNodes(
        site,
        [],
        control => inMaintenance(control, `\`ringset ${words}\``, options, run),
        { follow: true }
      )
    }
    if (json)
      printJson({
        hosts: open.hosts,
        steps,
        done: yes ? steps.length : open.done,
        notes: open.notes,
        weakened
      })
    else if (yes)
      [
        request.domain
          ? `The cluster is running at ${request.domain.url}.`
          : `Done. The machines are ${open.hosts.join(', ')}.`,
        ...open.notes.filter(text => !text.startsWith('First'))
      ].forEach(print)
    else
      print(
        `Nothing was changed. Add --yes${weakened.length > 0 ? ' --accept-risk' : ''} to proceed.`
      )
  })
}

function planLines({ steps, done, notes, weakened = [] }: Change): string[] {
  const lines = steps.map(({ text }, i) => `${i + 1}. ${text}${i < done ? ' (done)' : ''}`)
  const risks = weakened.map(text => paint(`This weakens a guarantee: ${text}.`, 'yellow'))
  return [
    ...lines,
    '',
    ...risks,
    ...notes,
    'After an interruption or an error, retry the command.',
    ''
  ]
}
