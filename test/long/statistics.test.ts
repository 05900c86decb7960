import { timeUnits } from '@ringset/base'
import { ClusterControl } from '@ringset/control/interface'
import { consoleSecret, createToken } from '@ringset/net'
import type { ApiResponse } from '@ringset/net/rpc'
import { dayOf } from '@ringset/protocol/features'
import { axe } from '@ringset/tools/axe.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { dateOf } from '../../src/features/statistics/day-records.ts'
import { launchBrowser } from '../support/browser.ts'
import { CommandLine } from '../support/command-line.ts'
import { TestCluster, threeNodes, withEntryPoint } from '../support/test-cluster.ts'

/** More than the 30 days of the longest window. */
const dayCount = 33
const [failoverDay, setAddDay] = [15, 30]
/** A node uses the real time at startup, so the test avoids any month that includes today. */
const firstDay = dayOf(Date.now()) + 32
const patiently = { timeout: 60_000, interval: 100 }

let test: TestCluster
let cli: CommandLine
let control: ClusterControl
let entryPort = 0
let clockOffsetMs = 0
let renewal: NodeJS.Timeout

async function sendOffset(): Promise<void> {
  const noOthers = { links: [], isolatedGroups: [], disk: undefined, pressure: undefined }
  const order = { ...noOthers, clockOffsetMs, leaseMs: 60_000 }
  const { nodes } = await control.sample()
  const running = nodes.filter(({ status }) => status !== undefined)
  await Promise.all(running.map(({ id }) => control.node(id).calls.setFaults(order)))
}

async function setClock(day: number, hour: number): Promise<void> {
  clockOffsetMs = (firstDay + day) * timeUnits.d + hour * timeUnits.h - Date.now()
  await sendOffset()
}

beforeAll(async () => {
  const config = await withEntryPoint(['s1', 's2'])
  const nodes = threeNodes(config)
  for (const role of nodes[0]!.roles) if (role.role === 'entry') entryPort = role.httpPort
  const cluster = { name: 'local', faultControl: true, slotCount: 64 }
  test = await TestCluster.start({ ...config, cluster, nodes })
  cli = new CommandLine(test.directory, test.directory, 180_000)
  // Unlike the control of the test cluster, this one also finds the nodes that `set add` starts.
  const { host, controlPort } = test.cluster.config.nodes[0]!
  control = await ClusterControl.discover(`${host}:${controlPort}`, test.credential)
  renewal = setInterval(() => void sendOffset().catch(() => {}), 20_000)
})

afterAll(async () => {
  clearInterval(renewal)
  cli?.close()
  control?.close()
  await test?.close()
})

const usersOn = (day: number): string[] =>
  Array.from({ length: 6 + Math.floor(day / 3) }, (_, i) => `user-${i}`).filter(
    (_, i) => (i + day) % (day % 7 < 5 ? 4 : 2) !== 0
  )

/** Each user of the day connects, and sends one message. Resolves when the statistics are saved. */
async function liveThrough(day: number): Promise<void> {
  await setClock(day, 8)
  const clients = usersOn(day).map(uid => {
    const token = createToken(test.secret, uid, Date.now() + clockOffsetMs + timeUnits.d)
    return test.client(uid, { token })
  })
  await Promise.all(clients.map(client => client.connect()))
  await Promise.all(clients.map((client, i) => client.send({ to: usersOn(day)[i]! }, 'a note')))
  if (day === failoverDay) await test.killLeader('s1')
  if (day === setAddDay) await cli.json('set', 'add', 's3')
  if (day === failoverDay) await test.startAll()
  let minutes = 0
  const saved = async () => {
    // Each step of the clock by a minute causes a save.
    minutes += 1.01
    await setClock(day, 8 + minutes / 60)
    const request = { days: 1, until: dateOf(firstDay + day) }
    return (await control.api.getStatistics(request).catch(() => undefined))?.days[0]
  }
  const all = clients.length
  await expect.poll(saved, patiently).toMatchObject({ messages: all, peakConnections: all })
  // The per-set statistics are aggregated every five minutes.
  await setClock(day, 8 + (minutes + 5) / 60)
  await Promise.all(clients.map(client => client.close()))
  // The last report of a gateway would otherwise count for the next day, which begins at once.
  await expect.poll(reportedConnections, patiently).toBe(0)
}

async function reportedConnections(): Promise<number> {
  const { nodes } = await control.sample()
  const leases = nodes.flatMap(({ status }) => status?.routers ?? []).flatMap(one => one.leases)
  return leases.reduce((sum, { connections = 0 }) => sum + connections, 0)
}

it('real nodes have the true counts of a month, through a failover and `set add`', async () => {
  for (let day = 0; day < dayCount; day++) await liveThrough(day)
  const { days, sets } = await cli.json<ApiResponse<'getStatistics'>>(
    'status',
    '--daily',
    `${dayCount}`
  )
  const usersIn = (last: number, length: number): number => {
    const span = Array.from({ length }, (_, i) => last - i).filter(day => day >= 0)
    return new Set(span.flatMap(usersOn)).size
  }
  expect(sets).toEqual(['s1', 's2', 's3'])
  // No two of these uids share a register of the sketch, so the estimates are exact.
  expect(days).toMatchObject(
    Array.from({ length: dayCount }, (_, day) => ({
      date: dateOf(firstDay + day),
      dailyActiveUsers: usersIn(day, 1),
      weeklyActiveUsers: usersIn(day, 7),
      monthlyActiveUsers: usersIn(day, 30),
      newUsers: usersIn(day, dayCount) - usersIn(day - 1, dayCount),
      messages: usersIn(day, 1),
      peakConnections: usersIn(day, 1)
    }))
  )
  const { stdout } = await cli.run('status', '--daily', '2', '--set', 's3', '--csv')
  expect(stdout.trim().split('\n')).toHaveLength(3)
}, 900_000)

it('the console draws them, and axe finds nothing', async () => {
  await using browser = await launchBrowser()
  const page = await browser.newPage()
  await page.goto(`http://127.0.0.1:${entryPort}/console/#secret=${consoleSecret(test.secret)}`)
  await page.evaluate(axe.source)
  await page.getByRole('link', { name: 'Statistics' }).click()
  await page.getByRole('button', { name: '90 days' }).click()
  const name = `daily: ${usersOn(dayCount - 1).length},`
  await page.getByRole('img', { name }).waitFor()
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 })
    expect(((await page.evaluate('axe.run()')) as axe.AxeResults).violations).toEqual([])
  }
  const downloaded = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Download CSV' }).click()
  expect((await downloaded).suggestedFilename()).toBe('statistics.csv')
})
