import { layoutConfig } from '@ringset/verify/bench/bench-cluster.ts'
import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

it('three-machines.yaml survives a machine, and spreads its leaders when it returns', async () => {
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
})
