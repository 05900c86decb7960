import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { connect } from '@ringset/sdk/client'
import { startLayout } from '../../src/verify/bench/bench-cluster.ts'
import { gatewayAddresses } from '../../src/verify/traffic/addresses.ts'
import { closeAll, longLivedToken } from '../../src/verify/traffic/driver.ts'
import { type Contender, type Service, userName } from './contender.ts'
import type { Sandbox } from './sandbox.ts'

/** The SDK hides its retries, so refusals are counted at the gateway, the logic and the router. */
const refusalCounters = [
  'transfer_shed_messages_total',
  'route_shed_total',
  'router_refused_overloaded_total'
]

/**
 * Three processes, each with a replica of every set, configured as by `deploy init`.
 * @param checkout the folder of a build, whose nodes and SDK are used.
 */
export function ringset(checkout: string, sets: number): Contender {
  const program = resolve(checkout, 'dist/bin/ringset.js')
  if (!existsSync(program)) {
    throw new Error(`${program} is missing. Run \`npm ci\` in ${checkout}, which also builds it.`)
  }
  const version = execFileSync(process.execPath, [program, '--version'], { encoding: 'utf8' })
  return {
    name: `ringset ${version.trim()}${sets > 1 ? `, ${sets} sets` : ''}`,
    guarantee: 'on 2 of 3 disks; deliveries are stored later',
    // Delivery receipts are stored 30 s late. A shorter warm-up would leave out that work.
    warmUpSeconds: 31,
    start: sandbox => start(program, sets, sandbox)
  }
}

async function start(program: string, sets: number, sandbox: Sandbox): Promise<Service> {
  const sdkFile = pathToFileURL(createRequire(program).resolve('ringset/client'))
  const sdk: { connect: typeof connect } = await import(sdkFile.href)
  const starting = startLayout({ layout: '', machines: 3, sets, program })
  sandbox.defer(() =>
    starting.then(
      ({ close }) => close(),
      () => {}
    )
  )
  const { cluster, config, secret } = await starting
  const statuses = async () =>
    (await cluster.control.sample({ isFresh: true })).nodes.map(({ id, status }) => {
      if (status === undefined) throw new Error(`Node ${id} does not respond.`)
      return status
    })
  const total = async (counters: readonly string[]) =>
    (await statuses())
      .flatMap(({ metrics }) => counters.map(name => metrics[name] ?? 0))
      .reduce((sum, count) => sum + count)
  const addresses = [...gatewayAddresses(config).keys()]
  const clients: { close(): Promise<unknown> }[] = []
  sandbox.defer(() => closeAll(clients))
  return {
    pids: (await statuses()).map(({ pid }) => pid),
    async connect(user, onMessage) {
      const uid = userName(user)
      const client = await sdk.connect({ uid, token: longLivedToken(secret, uid), addresses })
      clients.push(client)
      client.on('message', message => {
        if (message.from !== uid) onMessage(message.text ?? '')
      })
      return (to, text) => client.send({ to: userName(to) }, text)
    },
    refusals: () => total(refusalCounters),
    receipts: () => total(['router_receipt_writes_total'])
  }
}
