import { RingsetError, shellWord } from '@ringset/base'
import { ArbiterCalls, operatorTimeoutMs, type ResponseOf } from '@ringset/control/interface'
import {
  type ClusterOptions,
  lookUpUser,
  withApi,
  withCluster,
  withControl,
  withExample
} from '@ringset/operations/cli'
import {
  mustConfirm,
  note,
  print,
  printJson,
  tableLines,
  withYes
} from '@ringset/operations/terminal'
import { isBotUid, isUid } from '@ringset/protocol'
import type { UserChange } from '@ringset/protocol/packets'
import type { Command } from 'commander'
import { addAccountCommands } from './user-accounts.ts'
import { addCreationCommands } from './user-creations.ts'
import { addUserDataCommands, noteSetDown, type UidOptions } from './user-data.ts'
import { addGuestCommands } from './user-guests.ts'
import { addTeamCommands } from './user-team.ts'
import { addTraceCommand } from './user-trace.ts'

const changes: readonly { readonly change: UserChange; readonly about: string }[] = [
  { change: 'kick', about: 'close all connections of a user; the user may reconnect' },
  { change: 'ban', about: 'sign a user out and reject new connections' },
  { change: 'unban', about: 'allow a banned user to connect again' }
]

const methods = {
  kick: 'kickUser',
  'sign-out': 'signOutUser',
  ban: 'banUser',
  unban: 'unbanUser'
} as const

/**
 * @command user: invite, ban, import, export or erase users; create tokens
 * @order 150
 * @heading Users and applications
 * @json user kick, user ban, user unban: `{uid, change, changed, connections, isPartial}`
 * @json user sign-out: as `user kick`; without a uid `{tenant, change, pending}`
 * @json user show: `{uid, set, banned, bannedSince, signedOutAt, online}`
 * @json user devices: `{uid, set, devices: [{deviceId, class, transfer, connId, sinceMs}]}`
 */
export function configureUser(command: Command): void {
  withExample(command, 'ringset user invite ann', 'ringset user ban ann', 'ringset user show ann')
  addAccountCommands(command)
  addTeamCommands(command)
  addGuestCommands(command)
  for (const { change, about } of changes) {
    const sub = command.command(`${change} <uid>`).description(about)
    withCluster(sub, `ringset user ${change} ann`)
    sub.action((uid: string, options: ClusterOptions) => changeUser(uid, change, options))
  }
  const signOut = command
    .command('sign-out [uid]')
    .description('close all connections of a user, or of many, and revoke earlier tokens')
    .option('--tenant <id>', 'sign out all users of this tenant')
    .option('--all', 'sign out all users of the cluster')
  withCluster(withYes(signOut), 'ringset user sign-out ann', 'ringset user sign-out --all')
  signOut.action(signOutUsers)
  const show = command
    .command('show <uid>')
    .description('show whether a user is banned and the number of online devices')
  withCluster(show, 'ringset user show ann')
  show.action((uid: string, options: ClusterOptions) => showUser(uid, options))
  const devices = command.command('devices <uid>').description('list the online devices of a user')
  withCluster(devices, 'ringset user devices ann')
  devices.action((uid: string, options: ClusterOptions) => listDevices(uid, options))
  addTraceCommand(command)
  addUserDataCommands(command)
  for (const sub of command.commands) {
    if (sub.registeredArguments[0]?.name() !== 'uid') continue
    sub.option('--exact', 'use the uid even if it looks like a mistake for another user')
    sub.hook('preAction', resolveAddress)
  }
  addCreationCommands(command)
}

/** Replaces an address with the opaque uid of its account. An erasure deletes that connection. */
async function resolveAddress(command: Command): Promise<void> {
  const [given] = command.processedArgs
  const options = command.opts<UidOptions>()
  if (!given?.includes('@') || options.exact || !isUid(given)) return
  const { users } = await withApi(options, api =>
    api.getUsers({ uids: [given], allowPartial: true })
  )
  command.processedArgs[0] = users[0]!.uid
}

async function signOutUsers(
  uid: string | undefined,
  options: UidOptions & { readonly tenant?: string; readonly all?: true }
): Promise<void> {
  const { tenant, all, json } = options
  if ([uid, tenant, all].filter(given => given !== undefined).length !== 1) {
    throw new RingsetError('USAGE', 'specify exactly one of a uid, --tenant and --all')
  }
  if (uid !== undefined) return await changeUser(uid, 'sign-out', options)
  await mustConfirm(options, `This signs out all users of ${tenant ?? 'the cluster'}.`)
  const pending = await withControl(options, async control => {
    const arbiters = new ArbiterCalls(control, operatorTimeoutMs)
    const command = { change: 'signOut', sets: [], tenant }
    const { epoch } = await arbiters.ask(({ calls }) => calls.changeAccess(command))
    return await arbiters.spread(epoch)
  })
  if (json) return printJson({ tenant: tenant ?? null, change: 'sign-out', pending })
  print(`all users of ${tenant === undefined ? 'the cluster' : `tenant ${tenant}`} are signed out`)
  note('Passwords, links, API keys and bot keys still work.')
  if (tenant !== undefined)
    note(`To stop those too, run \`ringset tenant suspend ${shellWord(tenant)}\`.`)
}

async function changeUser(uid: string, change: UserChange, options: UidOptions): Promise<void> {
  const answer = await withApi(options, api => api[methods[change]]({ uid, exact: options.exact }))
  const { changed, connections } = answer
  const isPartial = ('isPartial' in answer && answer.isPartial) || undefined
  if (isPartial) noteSetDown('it is told when it is back')
  if (options.json) printJson({ uid, change, changed, connections, isPartial })
  else print(changeText(uid, change, changed, connections))
}

function changeText(
  uid: string,
  change: UserChange,
  changed: boolean,
  connections: number
): string {
  if (change === 'unban') return changed ? `${uid} may connect again` : `${uid} was not banned`
  const ended = `${connections} ${connections === 1 ? 'connection' : 'connections'} closed`
  if (change === 'kick') return `${uid}: ${ended}`
  if (change === 'sign-out' && isBotUid(uid)) {
    return `the key of ${uid} is revoked; \`ringset app bot update ${shellWord(uid)} --new-key\` creates a new one`
  }
  if (change === 'sign-out') return `${uid} is signed out: ${ended}`
  return `${uid} is banned${changed ? '' : ' already'}: ${ended}`
}

async function showUser(uid: string, options: ClusterOptions): Promise<void> {
  const route = await withControl(options, control => lookUpUser(control, uid))
  const { set, online, bannedSinceMs, notBeforeMs } = route
  const banned = bannedSinceMs > 0
  const bannedSince = banned ? new Date(bannedSinceMs).toISOString() : null
  const signedOutAt = notBeforeMs > 0 ? new Date(notBeforeMs).toISOString() : null
  if (options.json) printJson({ uid, set, banned, bannedSince, signedOutAt, online })
  else print(`${uid}: ${banned ? `banned since ${bannedSince}` : onlineText(route)}`)
  if (!options.json && signedOutAt) print(`tokens from before ${signedOutAt} are revoked`)
}

function onlineText({ online }: ResponseOf<'route'>): string {
  const devices = `${online.length} ${online.length === 1 ? 'device' : 'devices'} online`
  return `may connect, ${devices}`
}

async function listDevices(uid: string, options: ClusterOptions): Promise<void> {
  const { set, online } = await withControl(options, control => lookUpUser(control, uid))
  if (options.json) {
    printJson({ uid, set, devices: online })
    return
  }
  if (online.length === 0) {
    print(`${uid} has no device online`)
    return
  }
  const rows = online.map(one => [
    one.deviceId,
    one.class,
    new Date(one.sinceMs).toISOString(),
    one.transfer,
    set
  ])
  const head = ['device', 'class', 'connected since', 'gateway', 'set']
  for (const line of tableLines(head, rows)) print(line)
}
