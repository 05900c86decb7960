import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { TestCluster } from '../support/test-cluster.ts'

const patiently = { timeout: 240_000, interval: 500 }

it('sets and gateways follow the load, without oscillation or loss', {
  timeout: 900_000
}, async () => {
  const test = await TestCluster.startSmall({
    cluster: { name: 'scaled', slotCount: 64 },
    watermarks: { messagesPerSecond: 12, connections: 40, cpuPercent: 100, diskPercent: 100 },
    autoscale: {
      minSets: 2,
      maxSets: 3,
      minGateways: 1,
      growAfterMs: '15s',
      shrinkAfterMs: '15s',
      coolDownMs: '15s'
    }
  })
  const cli = new CommandLine(test.directory, test.directory, 900_000)
  onTestFinished(() => {
    cli.close()
    return test.close()
  })
  const users = Array.from({ length: 20 }, (_, i) => test.client(`user${i}`))
  const received: string[] = []
  for (const user of users) {
    user.on('message', ({ from, text }) => void (from !== user.uid && received.push(text!)))
    await user.connect()
  }
  const sends: Promise<unknown>[] = []
  const sendEach = (intervalMs: number) => {
    const timer = setInterval(() => {
      const n = sends.length
      sends.push(users[n % 20]!.send({ to: `user${(n + 1) % 20}` }, `${n}`))
    }, intervalMs)
    onTestFinished(() => clearInterval(timer))
    return timer
  }
  const high = sendEach(50)
  const advice = async () => (await cli.run('set', 'autoscale')).stdout
  await expect.poll(advice, { ...patiently, interval: 5_000 }).toContain('Add a set')
  expect((await test.newestTable()).sets).toHaveLength(2)

  const scaler = cli.start('set', 'autoscale', '--apply', '--json')
  onTestFinished(() => console.log(scaler.stdout, scaler.stderr))
  const done = () =>
    scaler.stdout
      .split('\n')
      .slice(0, -1)
      .map(line => JSON.parse(line))
      .flatMap(({ state, step }) => (state === 'done' && step.do !== 'move' ? step.do : []))
  await expect
    .poll(() => scaler.stdout, patiently)
    .toMatch(/Done.*(below the|autoscale limit has been reached|too busy)/s)
  clearInterval(high)
  const low = sendEach(1_000)
  await expect.poll(done, patiently).toEqual(['add-set', 'remove-set'])

  const crowd = []
  for (let i = 0; crowd.length < 41; i++) {
    if ((await test.setOf(`guest${i}`)) === 's1') crowd.push(test.client(`guest${i}`))
  }
  for (const guest of crowd) await guest.connect()
  await expect.poll(done, patiently).toContain('add-gateway')
  for (const guest of crowd) await guest.close()
  await expect.poll(() => scaler.stdout, patiently).toMatch(/remove-gateway.*below the watermarks/s)
  expect(done()).toEqual(['add-set', 'remove-set', 'add-gateway', 'remove-gateway'])
  clearInterval(low)
  await Promise.all(sends)
  await expect
    .poll(() => received.toSorted(), patiently)
    .toEqual(sends.map((_, n) => `${n}`).sort())
  expect((await cli.run('status')).code).toBe(0)
})
