/**
 * Users and a back end of a deployed cluster: `traffic.ts DEPLOY HISTORY [ENTRY]`. Without an entry
 * point, new devices know only the gateways that exist at the start.
 *
 * Prints `running` when all are connected. After SIGTERM it waits for the last messages, reads them
 * back, writes the history and prints a summary. The exit code is 1 if a message is missing or
 * cannot be read.
 */

import '../registered-features.ts'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { loadConfig, readSecrets } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import { probePrefix } from '@ringset/protocol/records'
import { compileTable } from '@ringset/routing-table/codec'
import { HistoryRecorder } from '../../../src/verify/traffic/history-recorder.ts'
import { Workload } from '../../../src/verify/traffic/workload.ts'

const [folder, historyFile, entry] = process.argv.slice(2) as [string, string, string?]
const config = loadConfig(join(folder, 'cluster.yaml'))
const secrets = readSecrets(folder)
const control = await ClusterControl.discover(
  readFileSync(join(folder, 'connect'), 'utf8').trim(),
  secrets.credential
)
const table = compileTable(await control.any(node => node.table()))
control.close()

const history = new HistoryRecorder()
/** Light, because all machines share two cores with the steps that the traffic observes. */
const plan = {
  users: 12,
  tenants: 0,
  secondDevices: 0.3,
  webSocket: true,
  messagesPerSecond: 4,
  largeMessages: 0.02,
  reconnectsPerSecond: 0.1,
  newDevicesPerSecond: 0.03,
  newUsersPerSecond: 0.03,
  groups: 1,
  groupOperationsPerSecond: 0.5,
  backends: 1,
  backendOperationsPerSecond: 0.5
}
const workload = new Workload({
  config,
  ...secrets,
  table,
  history,
  seed: 1,
  plan,
  entry,
  prefix: probePrefix
})
await workload.connect()
workload.start()
console.log('running')

await once(process, 'SIGTERM')
await workload.end()
const missing = await workload.settle(30_000)
missing.push(...(await workload.readBack().byCalls()))
await workload.close()
history.writeTo(historyFile)
const waits = workload.samples().map(({ dueMs, ackedMs }) => ackedMs - dueMs)
const { sent, acked, errors } = workload
const longestWaitMs = Math.round(Math.max(...waits.filter(Number.isFinite)))
console.log(JSON.stringify({ sent, acked, errors: [...errors], longestWaitMs, missing }))
process.exitCode = missing.length === 0 ? 0 : 1
