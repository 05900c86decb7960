import { RingsetError } from '@ringset/base'
import type { ApiResponse } from '@ringset/net/rpc'
import {
  asUser,
  type ClusterOptions,
  roomMessageJson,
  roomMessageLine,
  seconds,
  uidList,
  wholeNumber,
  withApi,
  withCluster,
  withControl,
  withExample
} from '@ringset/operations/cli'
import {
  clean,
  note,
  print,
  printJson,
  printJsonLine,
  StopSignals
} from '@ringset/operations/terminal'
import { checkRoom } from '@ringset/protocol'
import { roomLimits } from '@ringset/protocol/packets'
import { compileTable } from '@ringset/routing-table/codec'
import type { RoomMessage } from '@ringset/sdk/internal/client'
import { type Command, Option } from 'commander'
import { waited } from './listen.ts'

interface UserOptions extends ClusterOptions {
  readonly as: string
}

interface ListenOptions extends UserOptions {
  readonly count?: number
  readonly timeout?: number
}

interface SetOptions extends ClusterOptions {
  readonly backlog?: number
  readonly senders?: 'everyone' | 'backends'
  readonly ban?: string[]
  readonly exact?: boolean
  readonly unban?: string[]
}

/**
 * @command group room: listen or send to a room, show it or change its settings
 * @order 10
 * @json group room listen: one object per line: `{room, id, from, type, body, at}`
 * @json group room send: `{room, id}`
 * @json group room show: `{room, set, listeners, gateways, kept, keep, readOnly, banned}`
 * @json group room set: `{room, keep, readOnly, banned}`
 */
export function configureRoom(command: Command): void {
  withExample(
    command,
    'ringset group room listen lobby --as bob',
    'ringset group room set lobby --backlog 50'
  )
  const listen = command
    .command('listen <name>')
    .alias('join')
    .description('join a room and print its messages, beginning with its backlog')
    .requiredOption('--as <uid>', 'uid of the listener')
    .option('--count <n>', 'stop after this number of messages', wholeNumber(1, 1_000_000_000))
    .option('--timeout <seconds>', 'stop after this time; fail if --count was not reached', seconds)
  withCluster(listen, 'ringset group room listen lobby --as bob').action(listenTo)
  const send = command
    .command('send <name> <text>')
    .description('send one message to a room')
    .requiredOption('--as <uid>', 'uid of the sender')
  withCluster(send, 'ringset group room send lobby --as ann "hello"').action(sendTo)
  const show = command
    .command('show <name>')
    .description('show the listeners and the settings of a room')
  withCluster(show, 'ringset group room show lobby').action(showRoom)
  const set = command
    .command('set <name>')
    .description('change the settings of a room')
    .option(
      '--backlog <n>',
      'number of recent messages to keep for new listeners',
      wholeNumber(0, roomLimits.keptMessages)
    )
    .addOption(new Option('--senders <who>', 'who may send').choices(['everyone', 'backends']))
    .option('--ban <uids>', 'users who may neither listen nor send, separated by commas', uidList)
    .option('--unban <uids>', 'users to unban', uidList)
    .option('--exact', 'ban a uid even if it looks like a mistake for another user')
  withCluster(set, 'ringset group room set lobby --backlog 50 --ban eve').action(setRoom)
}

async function listenTo(name: string, options: ListenOptions): Promise<void> {
  checkRoom(name)
  const { count = Number.POSITIVE_INFINITY, json } = options
  using signals = new StopSignals()
  const ended = new AbortController()
  let received = 0
  const show = (message: RoomMessage): void => {
    if (ended.signal.aborted) return
    if (json) printJsonLine(roomMessageJson(message))
    else print(roomMessageLine(message))
    if (++received >= count) ended.abort()
  }
  await asUser(options.as, 'room', options, {
    work: async (client, lost) => {
      const room = client.room(name)
      let shownState = 'joining'
      room.on('message', show)
      room.on('change', ({ state, error }) => {
        if (state === 'left') ended.abort()
        else if (state !== shownState && !json) {
          const joined = `in room ${clean(name)} as ${options.as}; press Ctrl-C to exit`
          note(state === 'joined' ? joined : `not in the room (${error?.code}); joining again`)
        }
        shownState = state
      })
      await room.join()
      const timedOut = await waited([signals.stop, ended.signal, lost], options.timeout)
      const { state, error } = room.snapshot
      if (state === 'left') throw error
      if (!timedOut || !Number.isFinite(count)) return
      const text = `${received} of ${count} messages arrived within ${options.timeout} s`
      throw new RingsetError('TIMEOUT', text, { received })
    }
  })
}

async function sendTo(name: string, text: string, options: UserOptions): Promise<void> {
  checkRoom(name)
  await asUser(options.as, 'room', options, {
    work: async client => {
      const { id } = await client.room(name).send(text)
      if (options.json) printJson({ room: name, id })
      else print(`#${id} in room ${clean(name)}`)
    }
  })
}

async function showRoom(room: string, options: ClusterOptions): Promise<void> {
  checkRoom(room)
  const { settings, ...facts } = await withControl(options, async control => {
    const { settings, listeners, gateways, messages } = await control.api.getRoom({ room })
    const table = compileTable(await control.any(node => node.table()))
    const set = table.owner(table.slotOf(room))?.setId ?? ''
    return { settings, set, listeners, gateways, kept: messages.length }
  })
  if (options.json) {
    printJson({ room, ...facts, ...settings })
    return
  }
  print(`room ${clean(room)} in set ${facts.set}`)
  print(`listeners: about ${facts.listeners}`)
  print(`gateways: ${facts.gateways}`)
  print(`kept messages: ${facts.kept}`)
  printSettings(settings!)
}

async function setRoom(room: string, options: SetOptions): Promise<void> {
  const { backlog: keep, senders, ban = [], unban = [] } = options
  if (keep === undefined && senders === undefined && ban.length + unban.length === 0) {
    throw new RingsetError('USAGE', 'specify --backlog, --senders, --ban or --unban')
  }
  const readOnly = senders && senders === 'backends'
  const change = { room, keep, readOnly, ban, unban, exact: options.exact }
  const settings = await withApi(options, api => api.updateRoom(change))
  if (options.json) printJson({ room, ...settings })
  else printSettings(settings)
}

function printSettings({ keep, readOnly, banned }: ApiResponse<'updateRoom'>): void {
  print(`keep: ${keep}`)
  print(`senders: ${readOnly ? 'backends' : 'everyone'}`)
  print(`banned: ${banned.length === 0 ? 'none' : clean(banned.join(', '))}`)
}
