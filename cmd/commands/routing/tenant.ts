import { counted, RingsetError } from '@ringset/base'
import type { ApiCalls } from '@ringset/net/rpc'
import {
  type ClusterOptions,
  withApi,
  withCluster,
  withControl,
  withExample,
  withPace,
  wordList
} from '@ringset/operations/cli'
import {
  type MovePace,
  SlotOperator,
  slotsText,
  TenantOperator,
  type TenantPlace,
  type TenantPlan,
  type TenantReport,
  type TenantView
} from '@ringset/operations/operators'
import {
  clean,
  confirmingDeletion,
  exitCodes,
  note,
  print,
  printJson,
  tableLines,
  withProgress
} from '@ringset/operations/terminal'
import { tenantSeparators } from '@ringset/routing-table'
import type { Command } from 'commander'
import { pauseText, planLines, progressText } from '../../output/plan-lines.ts'
import { allTenants, configureTenantData } from './tenant-data.ts'

interface TenantOptions extends ClusterOptions, MovePace {
  readonly dryRun?: true
  readonly yes?: true
  readonly prefix?: string
  readonly adopt?: true
  readonly set?: string[]
  readonly site?: string
  readonly own?: true
  readonly anywhere?: true
}

const deletionHelp = 'confirm that a stricter retention policy deletes messages of these users'
const suspensionHelp = {
  suspend: "close a tenant's connections, and refuse its users, bots and keys; nothing is deleted",
  resume: 'lift a suspension; sign-ins and keys work again'
}
/** A plan lists at most this many groups or users; `--json` lists all. */
const namedMax = 20

/**
 * @command tenant: add, move, suspend or erase a tenant
 * @order 160
 * @json tenant add, tenant move, tenant remove: `{moved, total, seconds, aborted, newHandles:
 * {UID: handle}, isComplete}`; with `--dry-run` `{tenant, prefix, orders, names: {users, groups,
 * examples}, isIsolated, hasRetention, reindexes, moves: [{slot, from, to}]}`. `tenant add` without
 * `--prefix` prints what `tenant show` does
 * @json tenant separator: `{separator}`
 * @json tenant suspend, tenant resume: `{tenant, isSuspended, pending}`
 * @json tenant list: `{tenants: [{tenant, prefix, first, slots, state, sets, isExclusive, owners:
 * {SET: slots}, misplaced, away}]}`
 */
export function configureTenant(command: Command): void {
  withExample(command, 'ringset tenant add acme', 'ringset tenant list')
  const add = command
    .command('add')
    .argument('<tenant>', 'name of the tenant')
    .description('add a tenant, whose names begin with its id and the separator')
    .option('--adopt', 'existing users and groups with such names become part of it')
    .option(
      '--prefix <prefix>',
      'instead give slots to the new and existing names with this prefix'
    )
    .option('--yes', `${deletionHelp}, and that the users of a removed tenant join`)
  withCluster(withPlan(withPlace(add)), 'ringset tenant add acme')
  add.action(async (id: string, options: TenantOptions) => {
    const { prefix } = options
    if (prefix === undefined) return await runCreate(id, options)
    await carry(options, async (operator, api) => {
      if (await operator.separator()) await refuseCapture(api, id, prefix)
      return await operator.planAdd(id, prefix, placeOf(options))
    })
  })
  const separator = command
    .command('separator')
    .argument('<character>', `one of: ${tenantSeparators.join(' ')}`)
    .description(
      'declare what ends the tenant in a name, so that tenants need no slots; it is final'
    )
  withCluster(separator, 'ringset tenant separator /')
  separator.action(async (character: string, options: ClusterOptions) => {
    await withControl(options, control => new TenantOperator(control).declareSeparator(character))
    if (options.json) printJson({ separator: character })
    else print(`a name such as acme${character}ann now belongs to the tenant acme`)
  })
  const move = command
    .command('move')
    .argument('<tenant>', 'name of the tenant')
    .description('move a tenant to some sets or to a site, and keep it there')
    .option('--anywhere', 'return it to the shared sets')
  withCluster(withPlan(withPlace(move)), 'ringset tenant move acme --site paris')
  move.action((id: string, options: TenantOptions) => {
    if ([options.set, options.site, options.anywhere].filter(Boolean).length !== 1) {
      throw new RingsetError('USAGE', 'specify exactly one of: --set, --site, --anywhere')
    }
    return carry(options, async (operator, api) => {
      if (await operator.separator()) await api.getTenant({ tenant: id })
      return await operator.planMove(id, placeOf(options))
    })
  })
  const remove = command
    .command('remove')
    .argument('<tenant>', 'name of the tenant')
    .description('undo the addition of a tenant; its users, groups and rooms remain')
    .option('--yes', deletionHelp)
  withCluster(withPlan(remove), 'ringset tenant remove acme --dry-run')
  remove.action((id: string, options: TenantOptions) =>
    carry(options, operator => operator.planRemove(id))
  )
  for (const change of ['suspend', 'resume'] as const) {
    const sub = command
      .command(change)
      .argument('<tenant>', 'name of the tenant')
      .description(suspensionHelp[change])
    withCluster(sub, `ringset tenant ${change} acme`)
    sub.action((id: string, options: ClusterOptions) => runSuspension(id, change, options))
  }
  configureTenantData(command)
  const list = command.command('list').description('show the tenants, and the sets of their slots')
  withCluster(list, 'ringset tenant list')
  list.action(runList)
}

function withPlace(command: Command): Command {
  return command
    .option('--set <sets>', 'its sets, separated by commas', wordList)
    .option('--site <site>', 'the sets that have their home in this site or zone')
    .option('--own', 'move all other users out of these sets, and keep them out')
}

function withPlan(command: Command): Command {
  withPace(command)
  return command.option('--dry-run', 'print the plan and change nothing')
}

/** Throws USAGE. */
function placeOf({ set: sets, site, own }: TenantOptions): TenantPlace {
  if (sets && site) throw new RingsetError('USAGE', 'specify --set or --site, not both')
  if (own && !sets && !site) throw new RingsetError('USAGE', '--own requires --set or --site')
  return { sets, site, isExclusive: own }
}

/** Adds a tenant that needs no slots. */
async function runCreate(tenant: string, options: TenantOptions): Promise<void> {
  if (options.set || options.site || options.own || options.dryRun) {
    const text =
      '--set, --site, --own and --dry-run require --prefix; or add it, then use `tenant move`'
    throw new RingsetError('USAGE', text)
  }
  const created = await withApi(options, api => api.createTenant({ tenant, adopt: options.adopt }))
  if (options.json) printJson(created)
  else print(`tenant ${tenant} is added; its names begin with ${created.prefix}`)
}

/** Throws TENANT_OVERLAPS if a new prefix would take the id or the names of another tenant. */
async function refuseCapture(api: ApiCalls, id: string, prefix: string): Promise<void> {
  for await (const other of allTenants(api)) {
    if (other.prefix === prefix || (other.tenant !== id && !other.prefix.startsWith(prefix)))
      continue
    const text = `tenant ${other.tenant} has the prefix "${other.prefix}"`
    throw new RingsetError('TENANT_OVERLAPS', text)
  }
}

async function carry(
  options: TenantOptions,
  planOf: (operator: TenantOperator, api: ApiCalls) => Promise<TenantPlan>
): Promise<void> {
  const { json, dryRun, atOnce, perSecond } = options
  await withControl(options, async control => {
    const operator = new TenantOperator(control)
    const planned = await planOf(operator, control.api)
    const plan = { ...planned, moves: await new SlotOperator(control).measure(planned.moves) }
    if (!json) for (const line of tenantPlanLines(plan)) print(line)
    if (dryRun) return json && printJson(plan)
    const report = await confirmingDeletion(options, yes =>
      withProgress('Ctrl-C stops; rerun the command to resume', (line, signal) =>
        operator.carry(plan, {
          atOnce,
          perSecond,
          isConfirmed: yes,
          signal,
          onUsers: count =>
            line.show(`the handles of ${counted(count, 'user')} have been migrated`),
          onProgress: progress => line.show(progressText(progress))
        })
      )
    )
    if (json) printJson(report)
    else for (const line of reportLines(plan, report)) print(line)
    if (plan.idleSettings.length > 0) {
      note(`\`doctor\` fails until you correct these settings: ${plan.idleSettings.join(', ')}`)
    }
    if (report.isComplete) return
    note('the work is not complete; retry the command to continue')
    process.exitCode = exitCodes.refused
  })
}

function tenantPlanLines(plan: TenantPlan): string[] {
  const { tenant, commands, reindexes, moves } = plan
  const placed = commands.flatMap(request => {
    if (request.type !== 'placeTenant') return []
    if (request.sets.length === 0) return `tenant ${tenant} may be in all shared sets`
    const others = request.isExclusive ? 'no other users' : 'other users too'
    return `tenant ${tenant} is kept in ${request.sets.join(', ')}, with ${others}`
  })
  return [
    ...effectLines(plan),
    ...(reindexes && !plan.names
      ? ['an earlier command has not finished migrating the handles']
      : []),
    ...placed,
    ...(commands.at(-1)!.type === 'addTenant' ? ['no slot moves'] : planLines(moves))
  ]
}

/** What changes for the users who join or leave the tenant. */
function effectLines(plan: TenantPlan): string[] {
  const { tenant, prefix, commands, names, isIsolated, hasRetention, deletion, formerTenant } = plan
  if (names === undefined) return []
  const joins = commands[0]!.type === 'addTenant'
  const who = `${counted(names.users, 'user')} and ${counted(names.groups, 'group')}`
  const examples = names.examples.length > 0 ? `, such as ${clean(names.examples.join(', '))}` : ''
  const isolation = joins
    ? `they can no longer exchange messages with users, groups and rooms without "${prefix}"; existing conversations and group memberships are kept`
    : 'they can reach all users, groups and rooms without a tenant, and be reached by them'
  return [
    `${who} with the prefix "${prefix}" ${joins ? 'join' : 'leave'} tenant ${tenant}${examples}`,
    isIsolated
      ? `tenants are isolated: ${isolation}`
      : 'tenants are not isolated: all users can write to each other as before',
    joins
      ? `people search shows them only each other; other users reach them as @HANDLE@${tenant}`
      : 'their handles must be unique across the cluster again; a user whose handle is taken gets a new one',
    ...listed(
      'these users get new handles, unless you first change the conflicting handles',
      Object.entries(names.takenHandles).map(([uid, handle]) => `${uid} (@${handle})`)
    ),
    ...listed(
      'the owners of these groups could no longer write in them or manage them; transfer them first',
      names.dividedGroups
    ),
    ...(names.invited > 0
      ? [`${counted(names.invited, 'unused invitation')} with the prefix can still be accepted`]
      : []),
    ...(formerTenant === undefined
      ? []
      : [
          `they belonged to the removed tenant ${formerTenant}, and keep their sign-ins and messages; this requires --yes`
        ]),
    ...(joins && isIsolated
      ? ['an incoming webhook stops if only its creator or only its group joins']
      : []),
    ...listed('these existing settings apply to the tenant', plan.inheritedSettings),
    ...(joins ? [] : ['the team links of the tenant are deleted']),
    ...(hasRetention
      ? [`their retention policy becomes that of the ${joins ? 'tenant' : 'cluster'}`]
      : []),
    ...(deletion === undefined ? [] : [`this deletes ${deletion}; this requires --yes`])
  ]
}

function listed(heading: string, items: readonly string[]): string[] {
  if (items.length === 0) return []
  const more = items.length > namedMax ? `, and ${items.length - namedMax} more` : ''
  return [clean(`${heading}: ${items.slice(0, namedMax).join(', ')}${more}`)]
}

function reportLines({ tenant, commands }: TenantPlan, report: TenantReport): string[] {
  const { moved, total, seconds, aborted, newHandles, isComplete } = report
  const done =
    { addTenant: 'added', removeTenant: 'removed' }[commands[0]!.type as string] ?? 'placed'
  return [
    ...Object.entries(newHandles).map(([uid, handle]) => clean(`${uid} is now @${handle}`)),
    ...(total > 0
      ? [`${moved} of ${total} slots moved in ${seconds.toFixed(1)} s${pauseText(report)}`]
      : []),
    ...(aborted.length > 0 ? [`aborted, not moved: ${slotsText(aborted)}`] : []),
    ...(isComplete ? [`tenant ${tenant} is ${done}`] : [])
  ]
}

async function runSuspension(
  tenant: string,
  change: keyof typeof suspensionHelp,
  options: ClusterOptions
): Promise<void> {
  const pending = await withControl(options, async control => {
    const operator = new TenantOperator(control)
    // The routing table alone must do for a tenant with slots, whose sets may be down.
    if (
      !(await operator.list()).some(one => one.tenant === tenant) &&
      (await operator.separator())
    ) {
      const { state } = await control.api.getTenant({ tenant })
      if (state.startsWith('eras')) throw new RingsetError('TENANT_ERASED')
    }
    return await operator.changeSuspension(tenant, change)
  })
  if (options.json) printJson({ tenant, isSuspended: change === 'suspend', pending })
  else print(`tenant ${tenant} is ${change === 'suspend' ? 'suspended' : 'resumed'}`)
  if (pending.length > 0)
    note(`warning: these nodes apply it only when they reconnect: ${pending.join(', ')}`)
}

type ListedTenant = Omit<TenantView, 'state'> & { readonly state: string }

const withoutSlots = {
  first: 0,
  slots: 0,
  state: 'added',
  sets: [],
  isExclusive: false,
  owners: {},
  misplaced: 0,
  away: 0
}

async function runList(options: ClusterOptions): Promise<void> {
  const tenants = await withControl(options, async control => {
    const operator = new TenantOperator(control)
    const withSlots = await operator.list()
    if (!(await operator.separator())) return withSlots
    const views = new Map<string, ListedTenant>(withSlots.map(view => [view.prefix, view]))
    for await (const { tenant, prefix, state } of allTenants(control.api)) {
      const isSuspended = state === 'suspended'
      const view = views.get(prefix) ?? { ...withoutSlots, tenant, prefix, isSuspended }
      views.set(prefix, state.startsWith('eras') ? { ...view, state, isSuspended: false } : view)
    }
    return [...views.values()]
  })
  if (options.json) return printJson({ tenants })
  if (tenants.length === 0) return print('there are no tenants; `ringset tenant add` adds one')
  const rows = tenants.map(view => [
    view.tenant,
    view.prefix,
    view.isSuspended ? 'suspended' : view.state,
    `${view.sets.join(', ') || 'any'}${view.isExclusive ? ' (own)' : ''}`,
    Object.entries(view.owners)
      .sort()
      .map(([id, count]) => `${count} in ${id}`)
      .join(', ') || 'shared'
  ])
  for (const line of tableLines(['tenant', 'prefix', 'state', 'sets', 'slots'], rows)) print(line)
  for (const { tenant, state, misplaced, away } of tenants) {
    const isOpen = state === 'adding' || state === 'removing' || misplaced > 0
    if (isOpen) note(`the last command for ${tenant} is not complete; retry it to continue`)
    else if (away > 0) {
      const command = state === 'removed' ? `remove ${tenant}` : `move ${tenant} --anywhere`
      const slots = `${tenant} has ${counted(away, 'slot')} outside the sets of the original slots`
      note(`${slots}; if \`ringset tenant ${command}\` was interrupted, retry it`)
    }
  }
}
