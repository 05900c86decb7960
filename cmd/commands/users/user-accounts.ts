import { counted, shellWord } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import type { ApiResponse } from '@ringset/net/rpc'
import {
  type ClusterOptions,
  listPages,
  notePartial,
  wholeNumber,
  wholeTime,
  withApi,
  withCluster,
  withControl,
  withEntry
} from '@ringset/operations/cli'
import {
  endText,
  exitCodes,
  note,
  print,
  printJson,
  tableLines,
  withYes
} from '@ringset/operations/terminal'
import { userNameOf } from '@ringset/protocol'
import { Account } from '@ringset/sdk/internal/client'
import { Argument, type Command, Option } from 'commander'
import { confirmSuspension } from './user-creations.ts'
import { noteSetDown } from './user-data.ts'
import { untilOption } from './user-guests.ts'

interface LinkOptions extends ClusterOptions {
  readonly name?: string
  readonly role?: string
  readonly secondFactor?: boolean
  readonly hours?: number
  readonly email?: string
  readonly phone?: string
  readonly guest?: string[]
  readonly until?: number
}

const roles = ['administrator', 'viewer', 'none']

/**
 * Adds the `ringset user` subcommands for accounts and their sign-ins.
 * @json user invite, user reset: `{uid, link, expires}`
 * @json user list: `{accounts: [{uid, userName, name, role, state, factors, created}]}`; with
 *   `--all`: `{users: [{uid, state}]}`; with `--banned`: `{users: [{uid, since}]}`
 * @json user role: `{uid, role}`
 * @json user sign-ins: `{uid, devices}`: the list, or with `--end` the number
 */
export function addAccountCommands(command: Command): void {
  const lifetime = (field: string): Option =>
    new Option('--hours <n>', `lifetime of the link (default: entry.accounts.${field})`).argParser(
      wholeTime('h', 1, 90 * 24)
    )
  const invite = command
    .command('invite <name>')
    .description('create a built-in account, and print the link that sets its password')
    .option('--name <text>', 'full name of the user')
    .addOption(new Option('--role <role>', 'role in the console').choices(roles))
    .option('--email <address>', 'also send the link to this address')
    .option('--phone <number>', 'also send the link by SMS, as +4915112345678')
    .addOption(lifetime('linkMs'))
    .addOption(
      new Option('--guest <groups...>', 'as a guest, who sees only these groups').conflicts([
        'role',
        'phone'
      ])
    )
    .addOption(untilOption())
  withCluster(invite, 'ringset user invite ann --name "Ann Lee" --role administrator')
  invite.action(async (user: string, options: LinkOptions) => {
    if (options.until !== undefined && !options.guest) invite.error('error: --until needs --guest')
    await createLink('invite', user, options)
  })

  const list = command.command('list').description('list the accounts, with their roles')
  list.option('--all', 'list the users with a profile, a conversation or a ban instead')
  list.addOption(new Option('--banned', 'list the banned users instead').conflicts('all'))
  withCluster(list, 'ringset user list').action(
    ({ all, banned, ...options }: ClusterOptions & { all?: true; banned?: true }) =>
      (banned ? listBanned : all ? listUsers : listAccounts)(options)
  )

  const reset = command
    .command('reset <name>')
    .description('delete a password, sign the user out, and print a new link')
    .option('--second-factor', 'also delete passkeys, authenticator app and recovery codes')
    .option('--email <address>', 'also send the link to this address')
    .addOption(lifetime('resetLinkMs'))
  withCluster(reset, 'ringset user reset ann')
  reset.action((user: string, options: LinkOptions) => createLink('reset', user, options))

  const role = command
    .command('role')
    .description('change the role of a built-in account')
    .argument('<name>', 'user name')
    .addArgument(new Argument('<role>', 'role in the console').choices(roles))
  withCluster(withYes(role), 'ringset user role ann viewer').action(changeRole)

  const signIns = command
    .command('sign-ins <uid>')
    .description('list the devices on which a user is signed in, or sign one out')
    .option('--end <id>', 'sign this device out', wholeNumber(0, 10 ** 15 - 1))
  withCluster(signIns, 'ringset user sign-ins ann').action(showSignIns)
}

async function createLink(
  change: 'invite' | 'reset',
  user: string,
  options: LinkOptions
): Promise<void> {
  const { name, role, hours, email, phone, secondFactor: secondFactors } = options
  const request = { uid: user, email, ttlSeconds: hours && hours * 3_600 }
  const linkOf = ({ api }: ClusterControl) => {
    const { guest: groups, until: untilMs } = options
    if (change === 'reset') return api.resetAccount({ ...request, secondFactors })
    if (groups) return api.inviteGuest({ ...request, name, groups, untilMs })
    return api.inviteAccount({ ...request, phone, name, role })
  }
  const { page, isBanned, ...created } = await withControl(options, async control => {
    const [page, link] = [await pageOf(control), await linkOf(control)]
    // Ignore a failure, because the link must be printed in any case.
    const found = await control.api.getUsers({ uids: [link.uid] }).catch(() => undefined)
    return { page, isBanned: Boolean(found?.users[0]?.bannedSinceMs), ...link }
  })
  const { uid, code, expiresAtMs, mailed, mailError, texted, smsError } = created
  const link = code ? `${page}/#invitation=${code}` : `${page}/`
  const expires = expiresAtMs > 0 ? timeOf(expiresAtMs) : null
  const isOpaque = user.includes('@') && !uid.includes('@')
  const isUnsent = email !== undefined && !mailed
  if (isUnsent || (phone && !texted)) process.exitCode = exitCodes.refused
  if (options.json) {
    printJson({ uid, link, expires, mailed, mailError, texted, smsError })
    return
  }
  if (change !== 'invite') note(`${uid} is signed out, and the old password is deleted.`)
  else if (isOpaque) note(`The user signs in with this address, and has the uid ${uid}.`)
  else if (userNameOf(uid) !== uid) note(`An erased user had this name, so the new uid is ${uid}.`)
  if (options.secondFactor) note('The second factors are deleted too.')
  if (isBanned)
    note(`warning: ${uid} is banned, so the link needs \`ringset user unban ${shellWord(uid)}\`.`)
  if (isUnsent) note(`The mail was not sent: ${plain(mailError ?? 'the nodes are too old')}`)
  if (phone && !texted) note(`The SMS was not sent: ${plain(smsError ?? 'the nodes are too old')}`)
  const delivery =
    mailed || texted
      ? `This link was sent to ${mailed ? email : phone}`
      : `Send this link to ${isOpaque ? user : userNameOf(uid)}`
  const usage = code ? `It works once, until ${expires}` : 'The guest signs in with this address'
  note(`${delivery}. ${usage}.`)
  if (options.until) note(`The access ends at ${endText(options.until)}.`)
  print(link)
}

/** Returns the chat page's URL, or an empty string if no entry point is running or configured. */
export async function pageOf(control: ClusterControl): Promise<string> {
  const { nodes } = await control.sample()
  const urls = [
    ...nodes.map(({ status }) => status?.publicUrl),
    ...nodes.map(({ status }) => status?.entries[0]?.url)
  ]
  return (urls.find(url => url) ?? '').replace(/\/+$/, '')
}

async function changeRole(
  user: string,
  role: string,
  options: ClusterOptions & { yes?: boolean }
): Promise<void> {
  const { uid, isPartial } = await withApi(options, async api => {
    const plan =
      role !== 'administrator' &&
      (await confirmSuspension(api, user.toLowerCase(), 'of-role', options))
    return await api.setAccountRole({ uid: user, role, ...plan })
  })
  if (isPartial) noteSetDown('the keys and sinks are suspended when it is back')
  if (options.json) printJson({ uid, role })
  else print(role === 'none' ? `${uid} has no role` : `${uid} has the role ${role}`)
}

async function listAccounts(options: ClusterOptions): Promise<void> {
  const all: ApiResponse<'listAccounts'>['accounts'][number][] = []
  await withApi(options, async api => {
    for await (const page of listPages(api.listAccounts)) {
      if (page.accounts.length === 0) continue
      const { users } = await api.getUsers({ uids: page.accounts.map(({ uid }) => uid) })
      const banned = new Set(users.filter(user => user.bannedSinceMs).map(({ uid }) => uid))
      for (const account of page.accounts) {
        const isBanned = banned.has(account.uid) && account.state !== 'deactivated'
        all.push(isBanned ? { ...account, state: 'banned' } : account)
      }
    }
  })
  const accounts = all.map(({ createdAtMs, ...one }) => ({ ...one, created: timeOf(createdAtMs) }))
  if (options.json) printJson({ accounts })
  else if (accounts.length === 0) print('There are no accounts. `ringset user invite` creates one.')
  else {
    const rows = accounts.map(account => [
      account.userName ? `${account.uid} (${account.userName})` : account.uid,
      plain(account.name),
      account.role,
      account.state,
      plain(account.factors.join(', ')),
      account.created
    ])
    const titles = ['uid', 'name', 'role', 'state', 'second factor', 'created']
    for (const line of tableLines(titles, rows)) print(line)
  }
}

async function listUsers(options: ClusterOptions): Promise<void> {
  const users: { uid: string; state: string }[] = []
  await withApi(options, async api => {
    for await (const page of listPages(api.listUsers)) {
      for (const { uid, online, bannedSinceMs } of page.users) {
        users.push({ uid, state: bannedSinceMs ? 'banned' : online ? 'online' : 'offline' })
      }
    }
  })
  users.sort((a, b) => (a.uid < b.uid ? -1 : 1))
  if (options.json) return printJson({ users })
  const rows = users.map(({ uid, state }) => [plain(uid), state])
  for (const line of tableLines(['uid', 'state'], rows)) print(line)
}

async function listBanned(options: ClusterOptions): Promise<void> {
  const { readBans } = await import('@ringset/operations/backup')
  const { bans, isPartial } = await withControl(options, readBans)
  const users = bans.map(({ uid, sinceMs }) => ({ uid, since: new Date(sinceMs).toISOString() }))
  if (isPartial) notePartial()
  if (options.json) return printJson({ users })
  if (users.length === 0) return print('no user is banned')
  const rows = users.map(({ uid, since }) => [plain(uid), since])
  for (const line of tableLines(['uid', 'banned since'], rows)) print(line)
}

async function showSignIns(uid: string, options: ClusterOptions & { end?: number }): Promise<void> {
  const { end } = options
  if (end !== undefined) {
    const devices = await withEntry(uid, options, client => new Account(client).signOut(end))
    if (options.json) printJson({ uid, devices })
    else print(`${uid}: ${counted(devices, 'device')} signed out`)
    return
  }
  const devices = await withEntry(uid, options, client => new Account(client).devices())
  if (options.json) printJson({ uid, devices })
  else if (devices.length === 0) print(`${uid} is not signed in on any device`)
  else {
    const rows = devices.map(({ id, name, address, isOnline, lastUsedAtMs }) => [
      `${id}`,
      plain(name),
      plain(address),
      isOnline ? 'online' : timeOf(lastUsedAtMs)
    ])
    for (const line of tableLines(['id', 'device', 'address', 'last use'], rows)) print(line)
  }
}

export const timeOf = (atMs: number): string => new Date(atMs).toISOString()

/** Sanitizes user-supplied text, so that it cannot control the terminal. */
const plain = (text: string): string => text.replace(/[\p{Cc}\p{Bidi_Control}]/gu, '\ufffd') || '-'
