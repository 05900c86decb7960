import { parseSession } from '@ringset/protocol'
import { attachmentsKey, encodeValue, fileRecords, keyIn } from '@ringset/protocol/records'
import { compileTable } from '@ringset/routing-table/codec'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it } from 'vitest'

it('a resumed set deletes the attachment of a message that has disappeared only in a copy', () => {
  const world = new UserWorld()
  const { ann: uid, session } = world.pair('s1')
  const owner = parseSession(session).routingKey
  const sendFile = (id: number): void => {
    const file = `${id}`.repeat(32)
    const value = encodeValue({ session, uid, state: 'ready' })
    const content = { value, dueAtMs: 0, isTask: true }
    const changes = [{ key: keyIn(fileRecords.file, file), version: undefined, content }]
    const write = { owner, id, changes }
    world.ask(world.leaderOf(owner), 'RECORDS_WRITE', write, world.routedBy(owner), 'control/n1')
    const message = world.message(uid, session, '')
    const header = { ...message.header, files: [file] }
    expect(world.request('APPEND', { ...message, header })).toHaveProperty('msgid')
  }
  sendFile(1)
  world.request('RETENTION', { uid, session, version: 0, policy: { maxAgeMs: 5_000, maxCount: 0 } })
  sendFile(2)
  const rollBack = world.snapshot('s1')
  world.pass(10_000)
  rollBack()

  const table = world.view.table!
  const epoch = table.epoch + 1
  const { env, replica } = world.node('s1', 1)
  const status = replica.status.bind(replica)
  // The fake replicas share one log, so refounding the group only appends the first command.
  Object.assign(replica, {
    status: () => ({ ...status(), membership: { voters: [1, 2, 3], learners: [] } }),
    refound: ({ data }: { data(): Buffer }) => !replica.propose(data(), () => {})
  })
  // The index must be above all entries of the abandoned history.
  const index = 1_000_000
  const resumptions = [{ setId: 's1', replicaId: 1, bootId: env.bootId, index, epoch }]
  const runs = table.runs.map(run => (run.setId === 's1' ? { ...run, slotEpoch: epoch } : run))
  world.adopt(compileTable({ ...table, epoch, runs, resumptions, recovery: { era: 1, epoch } }))
  world.pass(5_000)
  // A real refounding also begins a new term.
  world.lead('s1', 2)
  const due = world.ask(world.leaderOf(owner), 'RECORDS_DUE', { after: '' }, {})
  const key = keyIn(fileRecords.message, attachmentsKey(session, 3))
  expect(due.payload).toMatchObject({ records: [{ key }] })
})
