/*
 * Measures how long users wait during work on a large account, which has sent one message to each
 * of its customers: `npm run test:long -- bench large-slot`. RINGSET_CUSTOMERS overrides the sizes.
 */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pause } from '@ringset/base/async'
import { type MoveReport, type PlannedMove, usualMs } from '@ringset/operations/operators'
import { compileTable } from '@ringset/routing-table/codec'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { CallPath } from '../../src/sdk/backend/calls/call.ts'
import { benchmark } from '../support/benchmark.ts'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

const sizes = (process.env.RINGSET_CUSTOMERS ?? '100,20000,200000').split(',').map(Number)
const timeoutMs = 1_200_000
/** Work that would take minutes is watched for this long. */
const watchMs = 15_000
const folder = mkdtempSync(join(tmpdir(), 'ringset-large-slot-'))
const shopOf = (customers: number): string => `shop${customers}:shop`
const largest = shopOf(sizes.at(-1)!)
const waitsMs: number[] = []

let cluster: TestCluster
let cli: CommandLine
let backend: LogicClient

beforeAll(async () => {
  cluster = await TestCluster.startSmall()
  cli = new CommandLine(folder, cluster.directory, timeoutMs)
  backend = cluster.logicClient({ deadlineMs: 120_000 })
})

afterAll(async () => {
  cli?.close()
  await cluster?.close()
  rmSync(folder, { recursive: true, force: true })
})

/** Sends 100 messages per second during `work`. Returns the longest wait for a response. */
async function longestWaitMs(
  messageOf: (n: number) => { uid: string; to: string },
  work: () => Promise<unknown>
): Promise<number> {
  const sent: Promise<number>[] = []
  const timer = setInterval(() => {
    const startMs = performance.now()
    const message = { ...messageOf(sent.length), body: 'Your order has shipped' }
    sent.push(backend.append(message).then(() => performance.now() - startMs))
  }, 10)
  await work().finally(() => clearInterval(timer))
  return (await Promise.all(sent)).reduce((a, b) => Math.max(a, b), 0)
}

/** Reads the first page of the conversation list, as a gateway does for a device. */
async function readList(uid: string): Promise<void> {
  const path: CallPath = Reflect.get(backend, 'path')
  const { conversations } = await path.run('list', undefined, call =>
    call.request(uid, 'CONVERSATIONS', { uid, limit: 50, after: '' })
  )
  expect(conversations).toHaveLength(50)
}

it.each(sizes)('moves a slot with %i conversations', { timeout: timeoutMs }, async customers => {
  const uid = shopOf(customers)
  const toCustomer = (n: number) => ({ uid, to: `customer-${(n * 7_919) % customers}` })
  function* welcomes() {
    for (let n = 0; n < customers; n++) yield { uid, to: `customer-${n}`, body: 'Welcome!' }
  }
  await backend.appendAll(welcomes())
  await readList(uid)
  const table = compileTable(await cluster.newestTable())
  const slot = table.slotOf(uid)
  const words = ['set', 'slot', 'move', `${slot}`, table.owner(slot)!.setId === 's1' ? 's2' : 's1']
  const { moves } = await cli.json<{ moves: PlannedMove[] }>(...words, '--dry-run')
  let report!: MoveReport
  let listMs = 0
  const waitMs = await longestWaitMs(toCustomer, async () => {
    report = await cli.json<MoveReport>(...words)
    const startMs = performance.now()
    await readList(uid)
    listMs = performance.now() - startMs
    // Keep measuring while the new set settles the slot, and the old set deletes it.
    await pause(5_000)
  })
  expect(report).toMatchObject({ moved: 1, longestPauseMs: expect.any(Number) })
  waitsMs.push(waitMs)
  console.log(`${customers} conversations: ${JSON.stringify({ plan: moves[0], ...report })}`)
  const ratio = usualMs(moves) / (1_000 * report.seconds)
  benchmark('the error of the estimate, in percent', 100 * Math.max(ratio, 1 / ratio), 300)
  benchmark('the longest wait of the account, in ms', waitMs, Math.max(2 * waitsMs[0]!, 500))
  benchmark('its conversation list after the move, in ms', listMs, 1_000)
})

const otherWork: Record<string, () => Promise<unknown>> = {
  'a sign-in': async () => {
    const client = cluster.client(largest, { startAt: 'newest' })
    await Promise.race([client.connect().catch(() => {}), pause(watchMs)])
    await client.close()
  },
  'a backup': () => cli.json('backup', 'create', join(folder, 'backup')),
  'an export': async () => {
    const endMs = performance.now() + watchMs
    let next: string | undefined = ''
    while (next !== undefined && performance.now() < endMs) {
      next = (await backend.exportUser(largest, next)).next
    }
  },
  'a tenant split': async () => {
    const prefix = largest.replace(/shop$/, '')
    const command = cli.start('tenant', 'add', 'shop', '--prefix', prefix, '--yes')
    await eventually('the split', timeoutMs, async () => (await cluster.newestTable()).splits)
    await Promise.race([command.finished, pause(watchMs)])
    command.signal('SIGKILL')
  },
  'an erasure': () => backend.eraseUser(largest).then(() => pause(watchMs))
}

it.each(Object.keys(otherWork))(
  'serves other users during %s',
  { timeout: timeoutMs },
  async name => {
    const startMs = performance.now()
    const between = (n: number) => ({ uid: `ann-${n % 50}`, to: `bob-${n % 47}` })
    const waitMs = await longestWaitMs(between, () =>
      Promise.all([otherWork[name]!(), pause(1_000)])
    )
    console.log(`${name} took ${Math.round(performance.now() - startMs)} ms`)
    benchmark(`the longest wait of other users during ${name}, in ms`, waitMs, 1_000)
  }
)
