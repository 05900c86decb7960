import { RingsetError } from '@ringset/base'
import { type ClusterOptions, withCluster, withEntry, wordList } from '@ringset/operations/cli'
import { clean, note, print, printJson, tableLines } from '@ringset/operations/terminal'
import { type Weekday, weekdays } from '@ringset/protocol/features'
import { Personal, Push, type PushDevice } from '@ringset/sdk/internal/client'
import type { Command } from 'commander'

/** @command user push: list, test or remove the push subscriptions of a user */
export function configurePush(command: Command): void {
  const ofUser = (name: string, summary: string): Command =>
    withCluster(
      command.command(name).description(summary).argument('<uid>', 'the user'),
      `ringset user push ${name} ann`
    )
  ofUser('list', 'list the devices of a user that get push notifications').action(list)
  ofUser('test', 'send a test notification to these devices').action(test)
  ofUser('quiet', 'show or set the quiet hours')
    .argument('[hours]', 'such as 22:00-07:00, or off')
    .option('--weekdays <list>', 'days that are quiet all day, such as sat,sun', wordList)
    .option(
      '--time-zone <name>',
      "a fixed time zone, such as Europe/Berlin (default: this machine's, until the chat page reports another)"
    )
    .action(quiet)
  const remove = command.command('remove').description('unsubscribe a device')
  remove.argument('<uid>', 'the user').argument('<device>', 'as shown by `list`')
  withCluster(remove, 'ringset user push remove ann phone').action(
    async (uid: string, deviceId: string, options: ClusterOptions) => {
      await withPush(uid, options, push => push.unsubscribe(deviceId))
      if (options.json) printJson({ uid, deviceId })
      else note(`device ${clean(deviceId)} of ${uid} gets no push notifications`)
    }
  )
}

function withPush<T>(uid: string, options: ClusterOptions, work: (push: Push) => Promise<T>) {
  return withEntry(uid, options, client =>
    work(new Push({ deviceId: '', request: client.request.bind(client) }))
  )
}

const columnsOf = ({ deviceId, service, host }: PushDevice) => [deviceId, host || service]

async function list(uid: string, options: ClusterOptions): Promise<void> {
  const devices = await withPush(uid, options, push => push.devices())
  const rows = devices.map(device => [
    ...columnsOf(device),
    device.showsText ? 'shown' : 'omitted',
    new Date(device.expiresAtMs).toLocaleDateString('sv-SE')
  ])
  if (options.json) printJson(devices)
  else if (devices.length === 0) note(`${uid} has no push subscription`)
  else for (const line of tableLines(['device', 'service', 'text', 'expires'], rows)) print(line)
}

async function test(uid: string, options: ClusterOptions): Promise<void> {
  const results = await withPush(uid, options, push => push.test())
  const rows = results.map(result => [...columnsOf(result), result.result, result.detail])
  if (options.json) printJson(results)
  else if (results.length === 0) note(`${uid} has no push subscription`)
  else for (const line of tableLines(['device', 'service', 'result', 'detail'], rows)) print(line)
  if (results.some(({ result }) => result === 'failed')) {
    throw new RingsetError('HTTP_FAILED', 'a push service did not accept the notification')
  }
}

async function quiet(
  uid: string,
  given: string | undefined,
  options: ClusterOptions & { readonly timeZone?: string; readonly weekdays?: Weekday[] }
): Promise<void> {
  const [, from, to] = /^(\d\d:\d\d)-(\d\d:\d\d)$/.exec(given ?? '') ?? []
  if (given !== undefined && given !== 'off' && !from)
    throw new RingsetError('USAGE', 'specify hours such as 22:00-07:00, or off')
  if (!from && (options.weekdays ?? options.timeZone) !== undefined)
    throw new RingsetError(
      'USAGE',
      'specify the quiet hours too, or 00:00-00:00 for no quiet hours'
    )
  const days = options.weekdays
  if (days?.some(day => !weekdays.includes(day)))
    throw new RingsetError('USAGE', `each day must be one of ${weekdays.join(',')}`)
  const keepsTimeZone = options.timeZone === undefined ? undefined : true
  const { timeZone = new Intl.DateTimeFormat().resolvedOptions().timeZone } = options
  const hours = await withEntry(uid, options, async client => {
    const personal = new Personal(client)
    if (given)
      await personal.setQuietHours(
        from && to ? { from, to, timeZone, days, keepsTimeZone } : undefined
      )
    return await personal.quietHours()
  })
  if (options.json) printJson({ hours })
  else
    print(
      hours ? [`${hours.from}-${hours.to}`, ...(hours.days ?? []), hours.timeZone].join(' ') : 'off'
    )
}
