import { healthOf } from '@ringset/control/health'
import { ZoneOperator } from '@ringset/operations/operators'
import { expect, it, onTestFinished } from 'vitest'
import { planDrain } from '../../src/operations/zones/drain-plan.ts'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

it('three-machines.yaml survives a machine and a drain, and then spreads its leaders again', async () => {
  const config = await layoutConfig({ layout: 'three-machines' })
  const cluster = await TestCluster.start({ ...config, entry: {}, raft: { balanceAfterMs: 500 } })
  onTestFinished(() => cluster.close())
  const spread = () =>
    eventually('each machine leads one set', 30_000, async () => {
      const leaders = (await cluster.status()).sets.map(({ router }) => router.leader)
      return leaders.toSorted().join() === 'm1,m2,m3' || undefined
    })
  await spread()
  const from = (await cluster.usersOf('s1', 1))[0]!
  const to = (await cluster.usersOf('s3', 1))[0]!
  const sender = cluster.client(from)
  const receiver = cluster.client(to)
  const received = receiver.messages()
  await Promise.all([sender.connect(), receiver.connect()])
  const exchange = async (text: string): Promise<void> => {
    await sender.send({ to }, text)
    const { value: message } = await received.next()
    expect(message).toMatchObject({ from, text })
    message!.ack()
  }
  await exchange('three machines')
  await cluster.killLeader('s1')
  await exchange('two machines')
  await cluster.startAll()
  await spread()
  await exchange('three again')

  const { control } = cluster.cluster
  const zones = new ZoneOperator(control)
  await expect(zones.drain('mars')).rejects.toMatchObject({ code: 'ZONE_UNKNOWN' })
  const sample = await control.sample()
  const blockersWith = (cpuShare: number, limit: number): readonly string[] => {
    const nodes = sample.nodes.map(({ id, status, error }) => {
      const metrics = { ...status!.metrics, transfer_connections_limit: limit }
      return { id, error, controlAddress: `${id}:7011`, status: { ...status!, metrics } }
    })
    const shares = new Map(nodes.map(({ id }) => [id, cpuShare]))
    return planDrain({ ...sample, nodes }, 'machine-1', shares).obstacles
  }
  expect(blockersWith(0.5, 10)).toEqual([])
  expect(blockersWith(0.7, 0).join()).toMatch(/set s1: it has 1 connection.*about 105 %/)

  const { nodes } = await cluster.status()
  const { transfers } = (await cluster.status()).sets[0]!
  const node = transfers.find(({ connections }) => connections > 0)!.node
  const { zone } = nodes.find(({ id }) => id === node)!
  expect(await zones.drain(zone)).toMatchObject({ nodes: [node], changed: true })
  await exchange('one machine is drained')
  const { warnings } = healthOf(await control.sample())
  expect(warnings).toContain(`zone ${zone} is drained`)
  const other = nodes.find(({ id }) => id !== node)!.zone
  await expect(zones.drain(other)).rejects.toMatchObject({
    code: 'ZONE_NEEDED',
    message: expect.stringMatching(`set s1: .* 1 of 3 voters .* unavailable: ${node} .drained`),
    facts: { remedy: `First run \`ringset node zone undrain ${zone}\`.` }
  })
  await zones.undrain(zone)
  await spread()
})
