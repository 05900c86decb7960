import { setTimeout as sleep } from 'node:timers/promises'
import { groupSession, p2pSession } from '@ringset/protocol'
import type { PublicEvent } from '@ringset/services/foundation'
import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { startReceivers, withoutDuplicates } from '../support/receivers.ts'
import { TestCluster } from '../support/test-cluster.ts'

const withinMs = 90_000
const senders = 12
const pauseMs = 40
/** Messages that are acknowledged between two faults. */
const messagesPerStep = 200

it('all receivers get every message in order, whatever is killed', async () => {
  const { webhook, nats, postgres, sinks, close } = await startReceivers()
  onTestFinished(async () => void (await close()))
  const cluster = await TestCluster.startWithOneArbiter({
    cluster: { name: 'sinks', slotCount: 32 },
    events: { sinks }
  })
  const ringset = new CommandLine(cluster.directory, cluster.directory, 2 * withinMs)
  onTestFinished(() => cluster.close().then(() => ringset.close()))
  const backend = cluster.logicClient({ deadlineMs: hangTimeoutMs(withinMs) })
  const uids = Array.from({ length: senders }, (_, i) => `user-${i}`)
  await backend.group('all').create({ members: uids })

  /** `SESSION MSGID` → text. */
  const acked = new Map<string, string>()
  let isSending = true
  const traffic = uids.map(async uid => {
    for (let n = 0; isSending; n++) {
      const session = n % 4 === 0 ? groupSession('all') : p2pSession(uid, `peer-${n % 4}`)
      const { msgid } = await backend.append({ session, uid, body: `${uid} ${n}` })
      acked.set(`${session} ${msgid}`, `${uid} ${n}`)
      await sleep(pauseMs)
    }
  })
  const step = async (fault: () => Promise<unknown>): Promise<void> => {
    await fault()
    const enough = acked.size + messagesPerStep
    const isEnough = eventually('messages are acknowledged', withinMs, () => acked.size >= enough)
    // A sender that fails ends the test with its error.
    await Promise.race([isEnough, ...traffic])
  }
  const killExporter = async (): Promise<void> => {
    const exporter = await eventually('a node exports', withinMs, async () =>
      (await cluster.status()).sinks.find(({ id }) => id === 'archive')?.exporters.at(0)
    )
    await cluster.cluster.killNode(exporter)
  }

  for (const fault of [
    () => cluster.killLeader('s1'),
    () => cluster.killLeader('s2'),
    killExporter
  ]) {
    await step(fault)
    await step(() => cluster.startAll())
  }
  for (const receiver of [webhook, nats, postgres]) await step(() => receiver.kill())
  // The slots move with their backlog.
  await step(() => ringset.json('set', 'add', 's3'))
  for (const receiver of [webhook, nats, postgres]) await step(() => receiver.start())
  isSending = false
  await Promise.all(traffic)

  const check = (events: readonly PublicEvent[]): void => {
    const latest = new Map<unknown, number>()
    const texts = new Map<string, unknown>()
    for (const { data } of withoutDuplicates(events)) {
      expect(data.msgid).toBe((latest.get(data.conversation) ?? 0) + 1)
      latest.set(data.conversation, data.msgid as number)
      if (data.text !== undefined) texts.set(`${data.conversation} ${data.msgid}`, data.text)
    }
    expect(texts).toEqual(acked)
  }
  await eventually('the sinks are up to date', withinMs, async () => {
    const status = await ringset.status<Awaited<ReturnType<TestCluster['status']>>>()
    const areLed = status.sets.filter(({ router }) => router.leader !== null).length === 3
    return areLed && status.sinks.every(({ state, waiting }) => state === 'ok' && waiting === 0)
  })
  check(webhook.events)
  check(await nats.events())
  const rows = await postgres.query<{ key: string; text: string }>(
    `SELECT conversation || ' ' || msgid AS key, text FROM ringset.messages WHERE kind = 0`
  )
  expect(rows).toHaveLength(acked.size)
  expect(new Map(rows.map(({ key, text }) => [key, text]))).toEqual(acked)
})
