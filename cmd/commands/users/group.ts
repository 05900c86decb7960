import { counted, RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { unquoted } from '@ringset/base/input'
import type { ApiResponse } from '@ringset/net/rpc'
import {
  type ClusterOptions,
  listPages,
  msgidArgument,
  seconds,
  type UserOptions,
  uidList,
  untilText,
  wholeNumber,
  withApi,
  withClient,
  withCluster,
  withEntry,
  withExample,
  withUser
} from '@ringset/operations/cli'
import {
  clean,
  destructive,
  endText,
  note,
  print,
  printJson,
  tableLines
} from '@ringset/operations/terminal'
import {
  defaultGroupSettings,
  groupChoiceFacts,
  groupSession,
  mapChoices,
  readersOf
} from '@ringset/protocol'
import type { OpenGroup } from '@ringset/protocol/features'
import { groupLimits } from '@ringset/protocol/packets'
import {
  type BasicClient,
  type Conversation,
  type GroupInfo,
  type GroupMember,
  type GroupResult,
  type GroupSettings,
  type MemberQuery,
  type Patch,
  Team
} from '@ringset/sdk/internal/client'
import { Argument, type Command, Option } from 'commander'
import { operatorGroup } from '../../operator-group.ts'

/** The settings that have an option. `--data` names the cluster's folder. */
type Settings = Patch<Omit<GroupSettings, 'data'>>

interface GroupOptions extends ClusterOptions, Settings {
  readonly as?: string
  readonly members?: string[]
  readonly invitation?: string
  readonly for?: number
  readonly revoke?: true
}

type MembersOptions = GroupOptions & Pick<MemberQuery, 'only'> & { readonly limit?: number }

type Target = ReturnType<typeof operatorGroup>
type Change = (group: Target, operand: string[], options: GroupOptions) => Promise<GroupResult>

/** The subcommands whose arguments are just a list of users. */
const userChanges = {
  add: 'add users, or approve their requests to join',
  remove: 'remove members',
  decline: 'decline join requests',
  unmute: 'let muted members write again'
} as const

/**
 * @command group: manage groups, their members, and rooms
 * @order 170
 * @json group create, group set, group add, group remove, group decline, group mute, group unmute,
 * group role, group set-owner, group leave, group dissolve, group delete: `{group, msgid,
 * changed}`
 */
export function configureGroup(command: Command): void {
  withExample(
    command,
    'ringset group create team --as ann --members bob,cid',
    'ringset send --as bob --group team "hello"'
  )
  const creating = subcommand(command, 'create <name>', 'create a group', 'team --members bob,cid')
  creating.option('--members <uids>', 'initial members, separated by commas', uidList)
  onChange(withSettings(creating), (group, _, options) =>
    group.create({ ...settingsOf(options), members: options.members })
  )
  configureReads(command)
  const setting = subcommand(command, 'set <name>', 'change settings', 'team --posting admins')
  onChange(withSettings(setting), (group, _, options) => group.update(settingsOf(options)))
  configureMembers(command)
  configureJoining(command)
  const dissolving = subcommand(command, 'dissolve <name>', 'dissolve a group permanently', 'team')
  destructive(
    dissolving,
    name => `This dissolves the group ${name} permanently, for all its members.`
  )
  onChange(dissolving, group => group.dissolve())
  const deleting = subcommand(command, 'delete <name>', 'delete a group and its messages', 'team')
  destructive(
    deleting,
    name => `This deletes the group ${name} permanently, with all its messages and files.`
  )
  onChange(deleting, group => group.delete())
}

/**
 * @json group list: `[{name, title, memberCount, dissolved, state, role, unread,
 * unreadMentions}]`; without `--as`: `[{name, title, owner, memberCount, dissolved, readers}]`
 * @json group find: `[{name, title, description, memberCount, isMember}]`
 * @json group show: `{name, title, …, owner, memberCount, state, role, requests, invitation,
 * members: [{uid, role, sinceMs, mutedUntilMs}]}`
 * @json group members: `[{uid, role, sinceMs, mutedUntilMs}]`
 * @json group read-by: `{group, msgid, read, unread}`
 */
function configureReads(command: Command): void {
  const listing = command.command('list').description('list all groups, or those of a user')
  listing.option('--as <uid>', 'uid of the user')
  withCluster(listing, 'ringset group list --as ann').action(({ as, ...options }: GroupOptions) =>
    as === undefined ? listAll(options) : list({ ...options, as })
  )
  const finding = command.command('find [text]').description('list or search the open groups')
  withCluster(withUser(finding), 'ringset group find design --as ann').action(find)
  subcommand(command, 'show <name>', 'show the settings and the members', 'team')
    .option('--invitation <code>', 'shows a closed group to a user who is not a member')
    .action(show)
  subcommand(command, 'members <name> [prefix]', 'list or search the members', 'team bo')
    .addOption(new Option('--only <name>', 'admins includes the owner').choices(['admins', 'bots']))
    .option(
      '--limit <count>',
      'at most this many (default: all)',
      wholeNumber(1, groupLimits.members)
    )
    .action(async (name: string, prefix: string | undefined, options: MembersOptions) => {
      const { only, limit } = options
      const members = await withGroup(name, options, group =>
        group.members({ prefix, only, limit })
      )
      if (options.json) printJson(members)
      else print(members.length === 0 ? 'no member matches' : memberTable(members))
    })
  subcommand(command, 'read-by <name>', 'show which members have read a message', 'team 7')
    .argument('<msgid>', 'the message', msgidArgument)
    .action(async (name: string, msgid: number, options: GroupOptions) => {
      const { read, unread } = await withGroup(name, options, group => group.readBy(msgid))
      if (options.json) printJson({ group: name, msgid, read, unread })
      else print(`read: ${namesOf(read)}\nunread: ${namesOf(unread)}`)
    })
}

async function find(text: string | undefined, options: UserOptions): Promise<void> {
  const groups: OpenGroup[] = []
  await withEntry(options.as, options, async client => {
    const pages = listPages(async ({ pageToken }) => {
      const page = await new Team(client).groups(text, pageToken)
      return { ...page, nextPageToken: page.next }
    })
    for await (const page of pages) groups.push(...page.groups)
  })
  if (options.json) return printJson(groups)
  const rows = groups.map(group => [clean(group.name), clean(group.title), `${group.memberCount}`])
  for (const line of tableLines(['name', 'title', 'members'], rows)) print(line)
}

function configureMembers(command: Command): void {
  for (const [verb, about] of Object.entries(userChanges)) {
    const changing = subcommand(command, `${verb} <name> <uid...>`, about, 'team dora')
    onChange(changing, async (group, uids) => {
      const isExact = (uid: string): boolean => changing.args.some(word => unquoted(word) === uid)
      const doubtful = uids.filter(uid => !isExact(uid))
      if (verb !== 'add') await refuseLookAlikes(group, doubtful, verb === 'decline')
      return await group[verb as keyof typeof userChanges](uids)
    })
  }
  const muting = subcommand(
    command,
    'mute <name> <uid...>',
    'prevent members from posting',
    'team bob'
  )
  muting.option('--for <seconds>', 'duration (default: until unmute)', seconds)
  onChange(muting, (group, uids, options) => group.mute(uids, { untilMs: endOf(options) }))
  const role = subcommand(command, 'role <name> <uid>', "change a member's role", 'team bob admin')
  role.addArgument(new Argument('<role>').choices(['member', 'admin']))
  onChange(role, (group, [uid, to]) => group.setRole([uid!], to as 'member' | 'admin'))
  const owner = subcommand(
    command,
    'set-owner <name> <uid>',
    'make a member the owner',
    'team bob'
  ).alias('transfer')
  onChange(owner, (group, [uid]) => group.setOwner(uid!))
}

/**
 * Removing a user who is not there succeeds, so that a command can be retried. This refuses a uid
 * that differs only in case from one that is there, and warns about the others.
 * @param isRequest whether the users are those who asked to join, instead of members.
 */
async function refuseLookAlikes(group: Target, uids: string[], isRequest: boolean): Promise<void> {
  const folded = (uid: string): string => uid.normalize('NFKC').toLowerCase()
  const requests = isRequest ? (await group.info()).requests : undefined
  const among = async (query: MemberQuery): Promise<readonly string[]> =>
    requests ?? (await group.members(query)).map(({ uid }) => uid)
  for (let at = 0; at < uids.length; at += groupLimits.changeUsers) {
    const some = uids.slice(at, at + groupLimits.changeUsers)
    const present = await among({ uids: some })
    for (const uid of some.filter(one => !present.includes(one))) {
      const found = await Promise.all([among({ uids: [folded(uid)] }), among({ prefix: uid })])
      const meant = found.flat().find(other => folded(other) === folded(uid))
      const text = `${uid} ${isRequest ? 'has not asked to join' : 'is not a member of'} ${group.name}`
      if (meant !== undefined) throw new RingsetError('USAGE', `${text}; did you mean ${meant}?`)
      note(`warning: ${clean(text)}`)
    }
  }
}

/**
 * @json group invite: `{group, invitation: {code, expiresAtMs}}`
 * @json group join: `{group, state}`
 */
function configureJoining(command: Command): void {
  subcommand(command, 'invite <name>', 'replace or revoke the invitation', 'team --for 3600')
    .option('--for <seconds>', 'time until it expires (default: never)', seconds)
    .addOption(new Option('--revoke', 'only revoke the current one').conflicts('for'))
    .action(invite)
  const joining = command.command('join <name>').description('join a group, or request to join')
  withCluster(withUser(joining), 'ringset group join team --as dora')
    .option('--invitation <code>', 'code from `group invite`')
    .action(async (name: string, options: GroupOptions) => {
      const { invitation } = options
      const state = await withGroup(name, options, group => group.join({ invitation }))
      if (options.json) printJson({ group: name, state })
      else if (state === 'member') print(`${options.as} is a member of ${name}`)
      else print(`an admin of ${name} must approve the request of ${options.as}`)
    })
  const leaving = command.command('leave <name>').description('leave, or withdraw a request')
  withCluster(withUser(leaving), 'ringset group leave team --as bob')
  onChange(leaving, group => group.leave())
}

/** Adds a subcommand that both users and operators can run. */
function subcommand(parent: Command, usage: string, about: string, example: string): Command {
  const command = parent.command(usage).description(about)
  command.option('--as <uid>', 'uid of the acting user (default: act with all permissions)')
  return withCluster(command, `ringset group ${command.name()} ${example} --as ann`)
}

function withSettings(command: Command): Command {
  command
    .option('--title <text>', 'the name that members see')
    .option('--description <text>', 'what the group is about')
  const choices = mapChoices((values, name) => {
    const flag = name.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    return new Option(`--${flag} <value>`, groupChoiceFacts[name].help).choices(values)
  })
  for (const option of Object.values(choices)) command.addOption(option)
  return command
}

function settingsOf(source: Settings): Settings {
  const names = Object.keys(defaultGroupSettings) as (keyof Settings)[]
  return Object.fromEntries(names.map(name => [name, source[name]]))
}

function endOf(options: GroupOptions): number | undefined {
  return options.for && Math.ceil(Date.now() + options.for * 1000)
}

function noteEnd(options: GroupOptions): void {
  const endMs = endOf(options)
  if (endMs && !options.json) note(`it ends at ${endText(endMs)}`)
}

function withGroup<T>(
  name: string,
  options: GroupOptions,
  work: (group: Target) => Promise<T>
): Promise<T> {
  groupSession(name)
  const { as } = options
  if (as === undefined) return withApi(options, api => work(operatorGroup(api, name)))
  return withClient({ ...options, as }, client => work(client.group(name)))
}

async function allConversations(client: BasicClient): Promise<Conversation[]> {
  const pages = pagesAfter(after => client.conversations({ limit: 200, after }))
  return (await Array.fromAsync(pages)).flatMap(({ items }) => items)
}

function onChange(command: Command, change: Change): void {
  command.action(async () => {
    const [name = '', ...operands] = command.processedArgs.flat() as string[]
    const options = command.opts<GroupOptions>()
    const result = await withGroup(name, options, group => change(group, operands, options))
    if (options.json) printJson({ group: name, ...result })
    else if (result.changed) print(`done: #${result.msgid} in ${groupSession(name)}`)
    else print(`nothing has changed in ${groupSession(name)}`)
    noteEnd(options)
  })
}

async function invite(name: string, options: GroupOptions): Promise<void> {
  const invitation = await withGroup(name, options, async group => {
    if (!options.revoke) return await group.invite({ expiresAtMs: endOf(options) })
    await group.revokeInvitation()
    return null
  })
  if (options.json) printJson({ group: name, invitation })
  else print(invitation?.code ?? `${name} no longer has an invitation`)
  noteEnd(options)
}

async function listAll(options: ClusterOptions): Promise<void> {
  const all: ApiResponse<'getGroup'>[] = []
  await withApi(options, async api => {
    for await (const page of listPages(api.listGroups)) all.push(...page.groups)
  })
  const groups = all
    .sort((a, b) => (a.group < b.group ? -1 : 1))
    .map(({ group: name, settings, owner, memberCount, dissolved }) => {
      const readers = readersOf(settings as GroupSettings, dissolved)
      return { name, title: settings?.title ?? '', owner, memberCount, dissolved, readers }
    })
  if (options.json) return printJson(groups)
  const rows = groups.map(group => [
    group.name,
    group.title,
    group.owner,
    group.dissolved ? 'dissolved' : group.memberCount,
    group.readers
  ])
  print(tableLines(['name', 'title', 'owner', 'members', 'who can read'], rows).join('\n'))
}

async function list(options: UserOptions): Promise<void> {
  const groups = (await withClient(options, allConversations)).flatMap(
    ({ group, unread, unreadMentions }) => (group ? { ...group, unread, unreadMentions } : [])
  )
  if (options.json) printJson(groups)
  else if (groups.length === 0) print(`${options.as} has no groups`)
  else {
    const rows = groups.map(({ name, title, state, role, dissolved, ...counts }) => [
      name,
      title,
      dissolved ? 'dissolved' : state === 'member' ? role : state,
      counts.memberCount,
      counts.unread,
      counts.unreadMentions
    ])
    print(tableLines(['name', 'title', 'role', 'members', 'unread', 'mentions'], rows).join('\n'))
  }
}

async function show(name: string, options: GroupOptions): Promise<void> {
  const { info, members } = await withGroup(name, options, async group => {
    const info = await group.info({ invitation: options.invitation })
    const mayList = !info.dissolved && (options.as === undefined || info.state === 'member')
    const only = info.memberCount > groupLimits.listedMembers ? 'admins' : undefined
    return { info, members: mayList ? await group.members({ only }) : [] }
  })
  if (options.json) {
    printJson({ ...info, members })
    return
  }
  for (const line of infoLines(info)) print(clean(line))
  if (members.length === 0) return
  print(`\n${memberTable(members)}`)
  if (info.memberCount > groupLimits.listedMembers) note('`ringset group members` lists the others')
}

function memberTable(members: readonly GroupMember[]): string {
  const rows = members.map(({ uid, role, sinceMs, mutedUntilMs }) => [
    uid,
    role,
    new Date(sinceMs).toISOString(),
    mutedUntilMs > Date.now() ? untilText(mutedUntilMs) : ''
  ])
  return tableLines(['member', 'role', 'since', 'muted'], rows).join('\n')
}

function infoLines(info: GroupInfo): string[] {
  const { name, invitation } = info
  const size = info.dissolved ? 'dissolved' : counted(info.memberCount, 'member')
  const expiry = invitation?.expiresAtMs ? ` ${untilText(invitation.expiresAtMs)}` : ''
  const facts = {
    ...settingsOf(info),
    invitation: invitation && invitation.code + expiry,
    requests: info.requests.join(', ')
  }
  const known = Object.entries(facts).filter(([, value]) => value)
  return [`group ${name}: ${size}`, ...known.map(([fact, value]) => `${fact}: ${value}`)]
}

function namesOf(uids: readonly string[]): string {
  return uids.length === 0 ? 'none' : clean(uids.join(', '))
}
