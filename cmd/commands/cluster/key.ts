import { RingsetError } from '@ringset/base'
import { ArbiterCalls, operatorTimeoutMs } from '@ringset/control/interface'
import {
  type ClusterOptions,
  durationMs,
  startTimeMs,
  wholeNumber,
  withCluster,
  withControl,
  wordList
} from '@ringset/operations/cli'
import { type KeyChange, KeyOperator, keyNameOrId } from '@ringset/operations/operators'
import {
  clean,
  endText,
  mustConfirm,
  note,
  print,
  printJson,
  tableLines,
  withYes
} from '@ringset/operations/terminal'
import {
  type ApiKey,
  apiScopes,
  findCreation,
  isScope,
  keyIdOf,
  rolesScope,
  usualScopes
} from '@ringset/routing-table/access'
import { type Command, InvalidArgumentError } from 'commander'
import type { LeakOptions } from './leaked-key.ts'

interface CreateOptions extends ClusterOptions {
  readonly scope: readonly string[]
  readonly tenant?: string
  readonly expires?: number
  readonly rateLimit?: number
}

/**
 * @command app: manage API keys, bots, webhooks, events and canary releases
 * @order 180
 */

/**
 * @command app key: create, list or revoke server API keys
 * @order 10
 * @json app key create: `{key, name, scopes, tenant, callsPerSecond, created, expires, pending}`
 * @json app key list: `{keys}`
 * @json app key revoke: `{name, pending}`; with `--leaked` also `{id, since, disabled, isPartial}`
 */
export function configureKey(command: Command): void {
  const scopeLines = Object.entries(apiScopes).map(([name, text]) => `  ${name.padEnd(16)}${text}`)
  const creating = command
    .command('create <name>')
    .description('create a key, and print it once')
    .requiredOption('--scope <scopes>', 'what it may do, separated by commas, or `all`', scopes)
    .option('--tenant <id>', 'restrict it to the users, groups and rooms of a tenant')
    .option('--expires <duration>', 'lifetime, such as 90d or 12h (default: unlimited)', durationMs)
    .option(
      '--rate-limit <n>',
      'rate limit per second (default: api.callsPerSecond)',
      wholeNumber(1, 1e6)
    )
    .addHelpText(
      'after',
      `\nScopes:\n${scopeLines.join('\n')}\n  handlers:NAME   the same, only for NAME and NAME.*`
    )
  withCluster(
    creating,
    'ringset app key create shop --scope messages:write,tokens --expires 90d'
  ).action(create)
  withCluster(command.command('list').description('list the keys'), 'ringset app key list').action(
    list
  )
  const revoking = command
    .command('revoke <name>')
    .description('revoke a key on all nodes, by its name, its id or its text')
    .option(
      '--leaked',
      'also disable the tokens, bots, webhooks, accounts and links that it created'
    )
    .option('--since <time>', 'with --leaked: keep what it created before this time', startTimeMs)
    .option('--dry-run', 'with --leaked: list what it created, and change nothing')
  withCluster(
    withYes(revoking),
    'ringset app key revoke shop',
    'ringset app key revoke shop --leaked --since 2027-01-31T14:00Z'
  ).action(revoke)
}

function scopes(text: string, before: readonly string[] = []): string[] {
  const known = Object.keys(apiScopes)
  const given = wordList(text).flatMap(one => (one === 'all' ? usualScopes : one))
  if (given.every(isScope)) return [...before, ...given]
  throw new InvalidArgumentError(`Valid scopes are ${known.join(', ')}, and handlers:NAME.`)
}

const timeText = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19)}Z`

function shown({ name, scopes, tenant, createdAtMs, expiresAtMs, callsPerSecond }: ApiKey) {
  const expires = expiresAtMs === 0 ? null : timeText(expiresAtMs)
  const limits = { tenant: tenant || null, callsPerSecond: callsPerSecond || null }
  return { name, scopes, ...limits, created: timeText(createdAtMs), expires }
}

function notePending({ pending }: Pick<KeyChange, 'pending'>): void {
  if (pending.length === 0) return
  note(
    `not confirmed by ${pending.join(', ')}: a node applies the change when it rejoins the cluster`
  )
}

async function create(name: string, options: CreateOptions): Promise<void> {
  const { scope: scopes, tenant = '', expires, rateLimit: callsPerSecond = 0 } = options
  // Reject an empty value, so that an unset shell variable cannot create a key for all tenants.
  if (options.tenant === '') throw new RingsetError('USAGE', '--tenant must name a tenant')
  if (tenant !== '' && scopes.includes(rolesScope)) {
    throw new RingsetError('USAGE', `a key with a tenant cannot have the scope ${rolesScope}`)
  }
  const expiresAtMs = expires === undefined ? 0 : Date.now() + expires
  const created = await withControl(options, async control => {
    const keys = new KeyOperator(control)
    await keys.requireTenant(tenant)
    return await keys.create({ name, scopes, tenant, expiresAtMs, callsPerSecond })
  })
  const { secret, key, pending } = created
  if (options.json) return printJson({ key: secret, ...shown(key), pending })
  print(secret)
  note(`created the key ${name}; it cannot be shown again`)
  if (key.expiresAtMs > 0) note(`it expires at ${endText(key.expiresAtMs)}`)
  notePending(created)
}

async function list(options: ClusterOptions): Promise<void> {
  const table = await withControl(options, control =>
    new ArbiterCalls(control, operatorTimeoutMs).table()
  )
  const keys = (table.apiKeys ?? []).map(key => {
    const { creator, state = 'active' } = findCreation(table, 'key', keyIdOf(key.hash)) ?? {}
    const hasExpired = key.expiresAtMs > 0 && key.expiresAtMs <= Date.now()
    const facts = {
      createdBy: creator || null,
      state: state === 'restricted' ? 'suspended' : state
    }
    return { hasExpired, key: { ...shown(key), ...facts } }
  })
  if (options.json) return printJson({ keys: keys.map(({ key }) => key) })
  if (keys.length === 0) return print('there are no keys')
  const rows = keys.map(({ hasExpired, key }) => [
    key.name,
    key.tenant ?? '',
    hasExpired ? 'expired' : (key.expires ?? 'never'),
    key.callsPerSecond ?? '',
    clean(key.createdBy ?? ''),
    key.state,
    key.scopes.join(' ')
  ])
  const titles = ['name', 'tenant', 'expires', 'rate', 'created by', 'state', 'scopes']
  for (const line of tableLines(titles, rows)) print(line)
}

async function revoke(typed: string, options: LeakOptions & { leaked?: true }): Promise<void> {
  const name = keyNameOrId(typed)
  if (options.leaked) {
    const { revokeLeaked } = await import('./leaked-key.ts')
    const pending = await revokeLeaked(name, options)
    return options.json ? undefined : notePending({ pending })
  }
  if (options.since !== undefined || options.dryRun)
    throw new RingsetError('USAGE', '--since and --dry-run require --leaked')
  await mustConfirm(
    options,
    `This revokes the key ${name}: back ends that use it are refused at once.`
  )
  const revoked = await withControl(options, control => new KeyOperator(control).revoke(name))
  if (options.json) return printJson({ name: revoked.key.name, pending: revoked.pending })
  print(`revoked the key ${revoked.key.name}`)
  note(
    `Tokens, bots and accounts that it created stay valid. If the key has leaked, run \`ringset app key revoke ${keyIdOf(revoked.key.hash)} --leaked\`.`
  )
  notePending(revoked)
}
