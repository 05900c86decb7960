import type { Command } from 'commander'
import { RingsetError } from '../../../src/base/errors.ts'
import { Personal } from '../../../src/sdk/client/conversations/personal.ts'
import { Push } from '../../../src/sdk/client/push/push.ts'
import type { PushDevice } from '../../../src/sdk/client/push/push-api.ts'
import { withEntry } from '../../im-session.ts'
import { type ClusterOptions, withCluster } from '../../options.ts'
import { clean, note, print, printJson, tableLines } from '../../output/terminal.ts'

export function configurePush(command: Command): void {
  const ofUser = (name: string, summary: string): Command =>
    withCluster(
      command.command(name).description(summary).argument('<uid>', 'the user'),
      `ringset push ${name} ann`
    )
  ofUser('list', 'list the devices of a user that get push notifications').action(list)
  ofUser('test', 'send a test notification to these devices').action(test)
  ofUser('quiet', 'show or set the hours without notifications')
    .argument('[hours]', 'such as 22:00-07:00, or off')
    .option('--time-zone <name>', 'such as Europe/Berlin (default: that of this machine)')
    .action(quiet)
  const remove = command.command('remove').description('end the subscription of a device')
  remove.argument('<uid>', 'the user').argument('<device>', 'as `list` shows it')
  withCluster(remove, 'ringset push remove ann phone').action(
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
    throw new RingsetError('HTTP_FAILED', 'a push service has not accepted the notification')
  }
}

async function quiet(
  uid: string,
  given: string | undefined,
  options: ClusterOptions & { readonly timeZone?: string }
): Promise<void> {
  const [, from, to] = /^(\d\d:\d\d)-(\d\d:\d\d)$/.exec(given ?? '') ?? []
  if (given !== undefined && given !== 'off' && !from)
    throw new RingsetError('USAGE', 'give hours such as 22:00-07:00, or off')
  const { timeZone = new Intl.DateTimeFormat().resolvedOptions().timeZone } = options
  const hours = await withEntry(uid, options, async client => {
    const personal = new Personal(client)
    if (given) await personal.setQuietHours(from && to ? { from, to, timeZone } : undefined)
    return await personal.quietHours()
  })
  if (options.json) printJson({ hours })
  else print(hours ? `${hours.from}-${hours.to} ${hours.timeZone}` : 'off')
}
