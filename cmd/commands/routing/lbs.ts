import { isIP } from 'node:net'
import type { ChosenGateway, ResponseOf } from '@ringset/control/interface'
import {
  type ClusterOptions,
  matching,
  withCluster,
  withControl,
  wordList
} from '@ringset/operations/cli'
import { paint, print, printJson, tableLines } from '@ringset/operations/terminal'
import { type Command, InvalidArgumentError } from 'commander'

interface ExplainOptions extends ClusterOptions {
  readonly uid: string
  readonly ip: string
  readonly sdk: string
  readonly environment: string
  readonly schemes: string[]
}

function ipAddress(text: string): string {
  if (isIP(text) !== 0) return text
  throw new InvalidArgumentError('It must be an IP address.')
}

const sdkVersion = matching(/^\d+(\.\d+)*([-+]\S*)?$/, 'a version, such as 1.4.0')

/**
 * @command route gateways: explain which gateways a client gets
 * @order 30
 * @json route gateways: `{uid, set, tenant, rule, pool, network, zone, gateways: [{id, node,
 * state, pool, zone, weight, addresses}], fallbacks, relays: [{id, addresses, selectedBy}]}`
 */
export function configureLbs(command: Command): void {
  const explain = command
    .description('show the gateways that a client gets from an entry point, and the reason')
    .requiredOption('--uid <uid>', 'uid of the user')
    .option('--ip <address>', 'IP address of the client', ipAddress, '')
    .option('--sdk <version>', 'version of its SDK (default: older than any other)', sdkVersion, '')
    .option('--environment <label>', 'its environment label', '')
    .option('--schemes <list>', 'schemes of the addresses that it can use', wordList, ['ws', 'wss'])
  withCluster(explain, 'ringset route gateways --uid ann --ip 10.1.2.3')
  explain.action((options: ExplainOptions) => run(options))
}

async function run(options: ExplainOptions): Promise<void> {
  const { uid, ip: address, sdk, environment, schemes } = options
  const question = { uid, address, sdkVersion: sdk, environment, schemes }
  const answer = await withControl(options, control =>
    control.any(({ calls }) => calls.explainGateways(question))
  )
  if (options.json) printJson({ uid, ...answer })
  else describe(uid, answer)
}

/** Formats a gateway's spare connection capacity. */
function freeOf({ connections, capacity }: ChosenGateway): string {
  return capacity === 0 ? 'unknown' : `${capacity - connections} of ${capacity}`
}

function describe(uid: string, answer: ResponseOf<'explainGateways'>): void {
  const { set, tenant, rule, pool, network, zone, gateways, fallbacks } = answer
  const whose = tenant === '' ? '' : ` of tenant ${tenant}`
  print(`${paint(uid, 'bold')}${whose} belongs to set ${paint(set, 'bold')}`)
  print(`pool ${pool}: ${rule === '' ? 'no rule applies' : `rule ${rule} decides`}`)
  const why = network === '' ? "the set's home site" : `the client is in ${network}`
  print(zone === '' ? 'no preferred zone' : `zone ${zone}: ${why}`)
  for (const { id, addresses, selectedBy } of answer.relays) {
    const reason = selectedBy === 'rule' ? `rule ${rule}` : `network ${network}`
    print(`relay ${id} at ${addresses.join(' ')}: ${reason} decides`)
  }
  const rows = [
    ...gateways.map((gateway, i) => ({ place: String(i + 1), ...gateway })),
    ...fallbacks.map(gateway => ({ place: gateway.standby ? 'standby' : 'redirects', ...gateway }))
  ]
  const head = ['order', 'gateway', 'state', 'pool', 'zone', 'weight', 'free', 'addresses']
  const cells = rows.map(row => [
    row.place,
    row.id,
    row.state,
    row.pool,
    row.zone,
    row.weight,
    freeOf(row),
    row.addresses.join(' ')
  ])
  const lines = rows.length === 0 ? ['no gateway has an address with one of these schemes'] : []
  for (const line of [...lines, ...(rows.length > 0 ? tableLines(head, cells) : [])]) print(line)
}
