import { RingsetError } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import {
  type HandlerStatsView,
  type HandlerView,
  handlerStatsViews,
  handlerViews
} from '@ringset/control/status'
import {
  type ClusterOptions,
  uidList,
  withCluster,
  withControl,
  withExample,
  wordList
} from '@ringset/operations/cli'
import {
  type CanaryLogic,
  CanaryOperator,
  type CanaryReport,
  type RuleView
} from '@ringset/operations/operators'
import { clean, note, print, printJson, tableLines } from '@ringset/operations/terminal'
import { findTenant, tableLimits, tenantNamed } from '@ringset/routing-table'
import { serviceOfHandler } from '@ringset/routing-table/handlers'
import { type Command, InvalidArgumentError } from 'commander'
import { runningText, statsLines } from '../../output/handler-lines.ts'

interface SetOptions extends ClusterOptions {
  readonly percent?: number
  readonly uids?: string[]
  readonly prefix?: string[]
  readonly tenant?: string[]
}

/**
 * @command app canary: route some users to another version of your handlers
 * @order 40
 * @json app canary set: `{epoch, changed, rules: [{version, percent, uids, prefixes, logics: [{id,
 * set, node, version, state}]}], others, handlers}`
 * @json app canary list: `{epoch, rules, others, handlers, handlerFigures}`
 * @json app canary undo: as `app canary set`, with `version` and `rejected` instead of `handlers`
 * @json app canary promote: `{version, promoted}`
 * @json app canary forget: `{forgotten}`
 */
export function configureCanary(command: Command): void {
  withExample(
    command,
    'ringset app canary set 1.2.0 --percent 5',
    'ringset app canary promote 1.2.0',
    'ringset app canary undo 1.2.0'
  )
  const set = command
    .command('set')
    .argument('<version>', 'version of handlers or of logic services, exactly as they announce it')
    .description('route only the selected users to the handlers and logic services of this version')
    .option('--percent <share>', 'percentage of all users, 0 to 100, in steps of 0.01', share)
    .option('--uids <uids>', 'uids, separated by commas', uidList)
    .option('--prefix <prefixes>', 'uid prefixes, separated by commas', wordList)
    .option('--tenant <tenants>', 'tenants, separated by commas; their prefixes are used', wordList)
  withCluster(
    set,
    'ringset app canary set 1.2.0 --percent 5',
    'ringset app canary set 1.2.0 --uids ann,bob'
  )
  set.action((version: string, options: SetOptions) => runSet(version, options))
  const list = command
    .command('list')
    .description('show the rules, and the handlers and logic services of each version')
  withCluster(list, 'ringset app canary list')
  list.action((options: ClusterOptions) => runList(options))
  const undo = command
    .command('undo')
    .argument('[version]', 'version of the rule (default: that of the only rule)')
    .description('remove a rule at once, and reject its handler version')
  withCluster(undo, 'ringset app canary undo 1.2.0')
  undo.action((version: string | undefined, options: ClusterOptions) => runUndo(version, options))
  const promote = command
    .command('promote')
    .argument('<version>', 'version of running instances')
    .argument('[name]', 'only the handlers NAME and NAME.* (default: all of this version)')
    .description('make a handler version the stable one, and remove its rule')
  withCluster(
    promote,
    'ringset app canary promote 1.2.0',
    'ringset app canary promote 1.2.0 orders'
  )
  promote.action(runPromote)
  const forget = command
    .command('forget')
    .argument('<name>', 'the handlers NAME and NAME.*')
    .description('remove the stable version of retired handlers, which clears their alert')
  withCluster(forget, 'ringset app canary forget orders')
  forget.action(runForget)
}

const isOf = (prefix: string | undefined, { name }: HandlerStatsView): boolean =>
  prefix === undefined || `${name}.`.startsWith(`${prefix}.`)

async function runPromote(
  version: string,
  prefix: string | undefined,
  options: ClusterOptions
): Promise<void> {
  const promoted = await withControl(options, async control => {
    const running = handlerStatsViews(await control.sample()).filter(
      row => row.version === version && row.instances > 0
    )
    const chosen = running.filter(row => isOf(prefix, row))
    if (chosen.length === 0) {
      const of = prefix === undefined ? '' : ` of ${prefix}`
      throw new RingsetError(
        'USAGE',
        `no instance${of} has version ${version}: see \`ringset app canary list\``
      )
    }
    const operator = new CanaryOperator(control)
    await operator.setStable(chosen)
    // Keep the rule if logic services or other handlers of this version still depend on it.
    const rule = (await operator.list()).rules.find(rule => rule.version === version)
    const isNeeded = running.some(row => !chosen.includes(row) && !row.isStable)
    if (rule?.logics.length === 0 && !isNeeded) await operator.undo(version)
    return chosen.map(({ name, tenant }) => ({ name, tenant }))
  })
  if (options.json) return printJson({ version, promoted })
  print(`${version} is the stable version of ${briefly(promoted.map(({ name }) => name))}`)
}

async function runForget(prefix: string, options: ClusterOptions): Promise<void> {
  const forgotten = await withControl(options, async control => {
    const rows = handlerStatsViews(await control.sample()).filter(row => isOf(prefix, row))
    const isRunning = ({ name, tenant }: HandlerStatsView): boolean =>
      rows.some(row => row.name === name && row.tenant === tenant && row.instances > 0)
    const retired = rows.filter(row => row.isStable && !isRunning(row))
    await new CanaryOperator(control).setStable(retired.map(row => ({ ...row, version: '' })))
    return retired.map(({ name, tenant }) => ({ name, tenant }))
  })
  if (options.json) return printJson({ forgotten })
  const names = briefly(forgotten.map(({ name }) => name))
  print(
    names === ''
      ? `no handler matching ${prefix} is both recorded and without running instances`
      : `forgot ${names}`
  )
}

async function runSet(version: string, options: SetOptions): Promise<void> {
  const { percent, uids = [], prefix = [], tenant = [] } = options
  if (percent === undefined && uids.length + prefix.length + tenant.length === 0) {
    const text =
      'select users with --percent, --uids, --prefix or --tenant (--percent 0 selects none)'
    throw new RingsetError('USAGE', text)
  }
  const report = await withControl(options, async control => {
    const table = await control.any(node => node.table())
    const prefixes = [
      ...prefix,
      ...tenant.map(id => (findTenant(table, id) ?? tenantNamed(table, id)).prefix)
    ]
    const rule = { version, percent: percent ?? 0, uids, prefixes }
    return { ...(await new CanaryOperator(control).set(rule)), handlers: await handlersOf(control) }
  })
  if (options.json) return printJson(report)
  const made = report.rules.find(rule => rule.version === version)
  const hasHandlers = report.handlers.some(instance => instance.version === version)
  const what = hasHandlers ? 'handlers' : 'logic services'
  if (made !== undefined) print(`${what} of version ${version} serve ${whomText(made)}`)
  for (const line of warnings(report)) note(line)
}

async function runList(options: ClusterOptions): Promise<void> {
  const report = await withControl(options, async control => {
    const sample = await control.sample()
    const ofHandlers = {
      handlers: handlerViews(sample),
      handlerFigures: handlerStatsViews(sample)
    }
    return { ...(await new CanaryOperator(control).list()), ...ofHandlers }
  })
  if (options.json) return printJson(report)
  const { rules, others } = report
  const isOfHandlers = ({ version, logics }: RuleView): boolean =>
    logics.length === 0 && report.handlers.some(one => one.version === version)
  const ofLogics = rules.filter(rule => !isOfHandlers(rule))
  const rows = ofLogics.map(rule => [rule.version, whomText(rule), logicsText(rule.logics)])
  const versions = [...new Set(others.map(({ version }) => version))]
  for (const version of versions) {
    const whom = ofLogics.length === 0 ? 'all users' : 'all other users'
    rows.push([version, whom, logicsText(others.filter(logic => logic.version === version))])
  }
  for (const line of tableLines(['version', 'serves', 'logics'], rows)) print(line)
  const figures = report.handlerFigures.filter(({ name }) => name !== '')
  if (figures.length > 0) {
    for (const line of ['', ...statsLines(figures, row => servedText(row, figures, rules))])
      print(line)
  }
  if (report.handlers.length > 0) {
    const instances = report.handlers.map(one => [
      clean(one.instance),
      clean(one.version),
      one.state,
      runningText(one),
      one.requests,
      one.failures
    ])
    print('')
    for (const line of tableLines(
      ['instance', 'version', 'state', 'running', 'requests', 'failed'],
      instances
    ))
      print(line)
  }
  for (const line of warnings(report)) note(line)
}

/** Describes which users a handler version serves. */
function servedText(
  row: HandlerStatsView,
  all: readonly HandlerStatsView[],
  rules: readonly RuleView[]
): string {
  const ruleOf = ({ version, instances }: HandlerStatsView) =>
    instances > 0 ? rules.find(rule => rule.version === version) : undefined
  const rule = ruleOf(row)
  if (!row.isUsual) return rule === undefined ? 'no users' : whomText(rule)
  const others = all.filter(
    one => one !== row && one.name === row.name && one.tenant === row.tenant
  )
  return others.some(ruleOf) ? 'all other users' : 'all users'
}

async function runUndo(given: string | undefined, options: ClusterOptions): Promise<void> {
  const { version, figures, report } = await withControl(options, async control => {
    const operator = new CanaryOperator(control)
    const before = await operator.list()
    const version = given || onlyVersionOf(before.rules)
    if (version === undefined) return { figures: [], report: { ...before, changed: false } }
    const read = async () =>
      handlerStatsViews(await control.sample()).filter(row => row.version === version)
    const rows = await read()
    const rule = before.rules.find(rule => rule.version === version)
    if (rule === undefined && rows.length === 0) await assertKnown(control, version, before)
    // The instances of a canary that keeps crashing may all be down, so its service is unknown.
    const isUnknown = rows.length === 0 && rule?.logics.length === 0
    const services = servicesOf(rows.filter(({ isStable }) => !isStable))
    const report = await operator.undo(
      version,
      isUnknown || services.length > tableLimits.rejectedVersions ? [''] : services
    )
    return { version, report, figures: await read() }
  })
  const rejected = servicesOf(figures.filter(({ isRejected }) => isRejected))
  if (options.json) return printJson({ ...report, version, rejected })
  if (version === undefined) return print('there was no rule')
  print(
    report.changed
      ? `removed the rule for ${version}, effective from epoch ${report.epoch}`
      : `there was no rule for ${version}`
  )
  if (rejected.length > 0) {
    print(
      `${version} of ${briefly(rejected)} is rejected. Stop its instances: they still serve users while no other version runs`
    )
  }
  const stable = servicesOf(figures.filter(({ isStable }) => isStable))
  if (stable.length > 0) {
    note(
      `${version} is the stable version of ${briefly(stable)}. To roll back, run \`ringset app canary promote\` with the earlier version`
    )
  }
}

/** Throws USAGE for a version that the cluster does not know, which is probably a typo. */
async function assertKnown(
  control: ClusterControl,
  version: string,
  { rules, others }: Pick<CanaryReport, 'rules' | 'others'>
): Promise<void> {
  const sample = await control.sample()
  const known = [...others, ...handlerViews(sample), ...(sample.table?.rejectedVersions ?? [])]
  if (known.some(one => one.version === version)) return
  const versions = rules.map(rule => rule.version).join(', ')
  const existing = versions === '' ? 'there are no rules' : `there are rules for ${versions}`
  throw new RingsetError('USAGE', `no rule and no instance has version ${version}: ${existing}`)
}

const servicesOf = (rows: readonly HandlerStatsView[]): string[] => [
  ...new Set(rows.map(({ name }) => serviceOfHandler(name)))
]

/**
 * Returns the version of the only rule. Throws USAGE if there are several rules, which may belong
 * to different teams.
 */
function onlyVersionOf(rules: readonly RuleView[]): string | undefined {
  if (rules.length <= 1) return rules[0]?.version
  const versions = rules.map(({ version }) => version).join(', ')
  throw new RingsetError('USAGE', `there are rules for ${versions}: specify the version to undo`)
}

async function handlersOf(control: ClusterControl): Promise<HandlerView[]> {
  return handlerViews(await control.sample())
}

/** Warns about sets in which a rule has no effect because logic services are missing. */
function warnings(
  report: Pick<CanaryReport, 'rules' | 'others'> & { readonly handlers: readonly HandlerView[] }
): string[] {
  const { others, handlers } = report
  const rules = report.rules.filter(
    ({ version, logics }) => logics.length > 0 || !handlers.some(one => one.version === version)
  )
  if (rules.length === 0) return []
  const all = [...others, ...rules.flatMap(({ logics }) => logics)]
  const sets = [...new Set(all.map(({ set }) => set))].sort()
  const without = (logics: readonly CanaryLogic[]) =>
    sets.filter(set => !logics.some(logic => logic.set === set && logic.state === 'up'))
  const lines = rules.flatMap(({ version, logics }) => {
    const lacking = without(logics)
    if (lacking.length === 0) return []
    if (logics.length === 0 && handlers.length > 0) {
      return [
        `no handler and no logic service has version ${version}: other versions serve its users`
      ]
    }
    return [
      `no logic service of version ${version} is up in ${lacking.join(', ')}: other versions serve its users`
    ]
  })
  const alone = without(others)
  if (alone.length === 0) return lines
  return [
    ...lines,
    `only logic services that are reserved by rules are up in ${alone.join(', ')}: they serve all users`
  ]
}

function whomText({ percent, uids, prefixes }: RuleView): string {
  const parts: string[] = []
  if (percent > 0) parts.push(`${percent} % of the users`)
  if (uids.length > 0) parts.push(briefly(uids))
  if (prefixes.length > 0) parts.push(`with the prefix ${briefly(prefixes)}`)
  return parts.length === 0 ? 'no users' : parts.join(', ')
}

function briefly(list: readonly string[]): string {
  const others = list.length > 5 ? ` and ${list.length - 5} more` : ''
  return `${list.slice(0, 5).join(' ')}${others}`
}

function logicsText(logics: readonly CanaryLogic[]): string {
  if (logics.length === 0) return 'none'
  return logics.map(({ id, state }) => (state === 'up' ? id : `${id} (${state})`)).join(' ')
}

function share(text: string): number {
  const value = /^\d{1,3}(\.\d{1,2})?$/.test(text) ? Number(text) : Number.NaN
  if (value <= 100) return value
  throw new InvalidArgumentError('It must be a number from 0 to 100 with at most two decimals.')
}
