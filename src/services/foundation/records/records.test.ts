import { silentLog } from '@ringset/base'
import { erasureTask } from '@ringset/protocol/packets'
import { collections, scheduleRecords } from '@ringset/protocol/server'
import { defaultRouterLimits } from '@ringset/router'
import { compileTable } from '@ringset/routing-table/codec'
import { codeOf } from '@ringset/test/support/codes.ts'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { uidsOf } from '@ringset/test/support/router-table.ts'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { RecordPort } from './collection.ts'
import { duePollMs, Records, taskRetryMs, taskTimeoutMs } from './records.ts'
import { SharedIndex } from './shared-index.ts'

const schema = { parse: Number }

/** Records in two scripted sets. Each write is sent twice, as after a lost response. */
class RoutedRecords extends UserWorld {
  readonly failures: string[] = []

  readonly wallMs = () => this.leader('s1').env.wallMs()

  readonly #call = (async (owner: string, kind: 'RECORDS_READ', payload: never) => {
    const send = () => this.ask(this.leaderOf(owner), kind, payload, this.routedBy(owner))
    send()
    const answer = send()
    if (answer.kind === 'ERROR') throw new Error(codeOf(answer))
    return answer.payload
  }) as RecordPort['call']

  readonly records = new Records({
    call: this.#call,
    wallMs: this.wallMs,
    sets: () => ({
      layout: 0,
      ids: () => ['s1', 's2'],
      ownerIn: String,
      call: async (setId, kind, payload) =>
        this.ask(this.leader(setId).endpoint, kind, payload, {}).payload as never
    })
  })

  async runDue(): Promise<void> {
    for (const setId of ['s1', 's2']) {
      const find = async (after: string) =>
        this.ask(this.leader(setId).endpoint, 'RECORDS_DUE', { after }, {}).payload as never
      await this.records.runDue(find, collection => this.failures.push(collection))
    }
  }
}

it('an owner cannot exceed the quota of a collection, but can always change and delete', async () => {
  const { records } = new RoutedRecords()
  const declared = collections.find(({ name }) => name === 'incoming-webhook')!
  const webhooks = records.collection({ ...declared, schema })
  const refusal = 'STORAGE_QUOTA_EXCEEDED'
  const keys = Array.from({ length: declared.quota! }, (_, i) => `${i}`)
  const putting = (key: string) => webhooks.putting(key, 1)
  await expect(records.write('team', [...keys, 'more'].map(putting))).rejects.toThrow(refusal)
  expect((await webhooks.list('team')).items).toEqual([])
  await records.write('team', [...keys, '0'].map(putting))
  await expect(webhooks.put('team', 'more', 1)).rejects.toThrow(refusal)
  expect(await webhooks.put('team', 'more', 1, { version: 7 })).toBe(false)
  await webhooks.put('team', '0', 2)
  await webhooks.put('other', 'more', 1)
  await records.write('team', [putting('new'), webhooks.deleting('0')])
  await webhooks.delete('team', 'absent')
  await expect(webhooks.put('team', 'more', 1)).rejects.toThrow(refusal)
  await webhooks.delete('team', '1')
  expect(await webhooks.put('team', 'more', 1)).toBe(true)
})

describe.each([RoutedRecords, MemoryRecords])('$name', Store => {
  const notesOf = ({ records }: { records: Records }) =>
    records.collection({ name: 'note', scope: 'user', schema })

  it('a conditional write has one winner, and changes all records or none', async () => {
    const store = new Store()
    const notes = notesOf(store)
    expect(await notes.put('ann', 'a', 1, { version: 0 })).toBe(true)
    expect(await notes.put('ann', 'a', 2, { version: 0 })).toBe(false)
    const both = [notes.putting('b', 3), notes.deleting('a', 5)]
    expect(await store.records.write('ann', both)).toBe(false)
    expect(await notes.get('ann', 'b')).toBeUndefined()
    await Promise.all([1, 2, 3].map(() => notes.update('ann', 'a', (count = 0) => count + 1)))
    const { value, version } = (await notes.get('ann', 'a'))!
    expect(value).toBe(4)
    const deletions = [notes.delete('ann', 'a', version), notes.delete('ann', 'a', version)]
    expect(await Promise.all(deletions)).toEqual([true, false])
  })

  it('a list has exactly the keys with its prefix, in pages', async () => {
    const store = new Store()
    const notes = notesOf(store)
    const keys = ['an', 'an b', 'an/c', 'ann', 'an~', 'an张', 'an😀']
    for (const key of [...keys, 'a', 'ao']) await notes.put('ann', key, 1)
    await notes.put('ann2', 'an', 1)
    await store.records.collection({ name: 'notes', scope: 'user', schema }).put('ann', 'an', 1)
    const found: string[] = []
    for (let after: string | undefined, pages = 0; pages === 0 || after !== undefined; pages++) {
      const page = await notes.list('ann', { prefix: 'an', after, limit: 2 })
      found.push(...page.items.map(({ key }) => key))
      after = page.next
    }
    expect(found).toEqual(keys)
    expect(await notes.list('ann', { prefix: 'an', after: 'z' })).toEqual({ items: [] })
    const tooLong = notes.put('ann', '张'.repeat(300), 1)
    await expect(tooLong).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })
})

it('a node in a drained zone gets only the tasks that the others have left', async () => {
  const world = new RoutedRecords()
  const [owner = ''] = uidsOf(world.view, 's1', 1)
  const jobs = world.records.collection({ name: 'job', scope: 'shared', schema, hasTasks: true })
  await jobs.put(owner, 'a', 1, { dueAtMs: world.wallMs() + 1_000 })
  const drainedZones = [{ zone: 'east', nodes: ['n1'] }]
  world.adopt(compileTable({ ...world.view.table!, epoch: world.view.epoch + 1, drainedZones }))
  const dueFor = (node: string): number => {
    const { endpoint } = world.leader('s1')
    const answer = world.ask(endpoint, 'RECORDS_DUE', { after: '' }, {}, `control/${node}`)
    return answer.kind === 'RECORDS_DUE_OK' ? answer.payload.records.length : -1
  }
  world.pass(2_000)
  expect(['n1', 'n2'].map(dueFor)).toEqual([0, 1])
  world.pass(15_000)
  expect(dueFor('n1')).toBe(1)
})

it('tasks and expiry follow their slot, and a failed task runs again', async () => {
  const world = new RoutedRecords()
  const [owner = ''] = uidsOf(world.view, 's1', 1)
  const links = world.records.collection({ name: 'link', scope: 'shared', schema })
  const jobs = world.records.collection({ name: 'job', scope: 'shared', schema, hasTasks: true })
  let runs = 0
  world.records.onDue(jobs, async () => {
    if (++runs === 1) throw new Error('the store is down')
  })
  await world.runDue()
  const dueAtMs = world.wallMs() + 10_000
  await links.put(owner, 'a', 1, { dueAtMs })
  await jobs.put(owner, 'a', 1, { dueAtMs: dueAtMs - 9_000 })
  await jobs.update(owner, 'a', value => value, dueAtMs)
  world.move(owner, 's2')
  await world.runDue()
  expect(runs).toBe(0)
  expect(await links.get(owner, 'a')).toBeDefined()

  world.pass(10_000)
  expect(await links.get(owner, 'a')).toBeUndefined()
  await Promise.all([world.runDue(), world.runDue()])
  await world.runDue()
  expect([runs, world.failures]).toEqual([1, ['job']])
  world.lead('s2', 2)
  world.pass(taskRetryMs)
  await world.runDue()
  expect(runs).toBe(2)
  world.pass(3_000)
  for (const setId of ['s1', 's2']) {
    expect([...world.rowsWith(setId, '/record/'), ...world.rowsWith(setId, '-due/')]).toEqual([])
  }
})

it('an erasure runs its handlers, and then deletes the records of the user', async () => {
  const world = new RoutedRecords()
  const own = world.records.collection({ name: 'own', scope: 'user', schema })
  const shared = world.records.collection({ name: 'other', scope: 'shared', schema })
  await shared.put('ann', '', 1)
  for (let i = 0; i < 70; i++) await own.put('ann', `${i}`, i)
  const seen: unknown[] = []
  world.records.onErase(async uid => void seen.push((await own.get(uid, '7'))?.value))
  const erase = { uid: 'ann', session: '', from: 0, inArchive: false }
  world.ask(world.leaderOf('ann'), 'ERASE', erase, world.routedBy('ann'), 'client/a')
  world.pass(3_000)
  await world.runDue()
  expect(seen).toEqual([7])
  expect((await own.list('ann')).items).toEqual([])
  expect(await shared.get('ann')).toBeDefined()
})

it('tasks that hang do not delay those of another collection, and are aborted', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const { records, stored } = new MemoryRecords()
  const runs: string[] = []
  const tasksOf = (name: string, end: Promise<void>) => {
    const tasks = records.collection({ name, scope: 'shared', schema, hasTasks: true })
    records.onDue(tasks, async (_, signal) => {
      runs.push(name)
      signal.addEventListener('abort', () => runs.push(`${name} aborted`))
      await end
    })
    return tasks
  }
  const slow = tasksOf('slow', new Promise(() => {}))
  const quick = tasksOf('quick', Promise.resolve())
  for (let i = 0; i < 20; i++) await slow.put('ann', `${i}`, i, { dueAtMs: 1 })
  const due = () => [...stored.values()].filter(({ dueAtMs }) => dueAtMs <= Date.now())
  const findDue = async () => ({ records: due(), next: '' })
  onTestFinished(
    records.start({
      log: silentLog,
      setIds: () => ['s1'],
      tenantOf: () => '',
      setOf: () => 's1',
      findDue
    })
  )
  await vi.advanceTimersByTimeAsync(duePollMs)
  await quick.put('ann', '', 0, { dueAtMs: 1 })
  await vi.advanceTimersByTimeAsync(duePollMs)
  expect(runs.splice(0)).toEqual([...Array(8).fill('slow'), 'quick'])
  await vi.advanceTimersByTimeAsync(taskTimeoutMs)
  expect(runs.toSorted()).toEqual([...Array(8).fill('slow'), ...Array(8).fill('slow aborted')])
})

it('a clock that jumps ahead makes no task due, but an erasure continues', async () => {
  const world = new RoutedRecords()
  const [owner = ''] = uidsOf(world.view, 's1', 1)
  const jobs = world.records.collection({ name: 'job', scope: 'shared', schema, hasTasks: true })
  const done: string[] = []
  world.records.onDue(jobs, async ({ key }) => void done.push(key))
  world.records.onErase(async uid => void done.push(uid))
  for (const ms of [3_600_000, 86_400_000])
    await jobs.put(owner, `${ms}`, 1, { dueAtMs: world.wallMs() + ms })
  for (const { env } of world.nodes.values()) env.aheadMs = 86_400_000
  const erasures = world.records.collection({
    name: erasureTask,
    scope: 'shared',
    schema: { parse: Object },
    hasTasks: true
  })
  await erasures.put(owner, '', {}, { dueAtMs: world.wallMs() })
  world.pass(1_000)
  await world.runDue()
  expect(done).toEqual([owner])
})

it('local records are found over all sets, in pages, even after a move', async () => {
  const world = new RoutedRecords()
  const notes = world.records.collection({ name: 'local-note', scope: 'user', schema })
  const owners = [...uidsOf(world.view, 's1', 4), ...uidsOf(world.view, 's2', 3)]
  for (const [i, owner] of owners.entries()) await notes.put(owner, `a${(3 * i) % 7}`, i)
  await notes.put(owners[0]!, 'b', 0)
  await notes.delete(owners[0]!, 'a0')
  world.move(owners[1]!, 's2')
  const keys: string[] = []
  let after: string | undefined
  do {
    const page = await notes.find({ prefix: 'a', after, limit: 2 })
    keys.push(...page.items.map(({ key }) => key))
    after = page.next
  } while (after !== undefined)
  expect(keys).toEqual(['a1', 'a2', 'a3', 'a4', 'a5', 'a6'])
})

it('tasks complete an index after an outage, also for an erased user', async () => {
  let nowMs = 1
  const memory = new MemoryRecords(() => nowMs)
  const index = new SharedIndex(memory.records, { name: 'list', scope: 'shared', schema })
  memory.records.onErase(uid => index.write(uid, { owner: 'all', key: uid }))
  await index.write('ann', { owner: 'all', key: 'ann', value: 1 })
  memory.isDown = owner => owner === 'all'
  await index.write('bob', { owner: 'all', key: 'bob', value: 2 })
  await memory.erase('ann')
  expect(await index.list('all')).toMatchObject({ items: [{ key: 'bob' }], isPartial: true })
  memory.isDown = undefined
  const { next: after } = await index.listAll('all', { limit: 1 })
  expect((await index.listAll('all', { limit: 1, after })).items).toMatchObject([{ key: 'bob' }])
  nowMs += taskRetryMs
  await memory.runDue()
  expect(await index.list('all')).toMatchObject({ items: [{ key: 'bob' }], isPartial: false })
  expect([...memory.stored.keys()].join()).not.toContain('ann')
})

it('deletes the tasks that only version 1.1.0 creates', async () => {
  const store = new MemoryRecords()
  for (const name of ['index-backfill', 'group-backfill']) {
    const content = { value: Buffer.from('{}'), dueAtMs: 1, isTask: true }
    await store.records.write(`#${name}`, [{ key: `s/${name}/`, version: 0, content }])
  }
  await store.runDue()
  expect(store.stored.size).toBe(0)
})

it('after an outage, reminders come on time while deletions wait', async () => {
  const world = new RoutedRecords({
    retention: { ...defaultRouterLimits.retention, graceMs: 3_600_000 }
  })
  const [owner = ''] = uidsOf(world.view, 's1', 1)
  const reminders = world.records.collection({ ...scheduleRecords.item, schema })
  const deletions = world.records.collection({
    name: 'job',
    scope: 'shared',
    schema,
    hasTasks: true
  })
  const runs: string[] = []
  for (const tasks of [reminders, deletions])
    world.records.onDue(tasks, async ({ key }) => void runs.push(key))
  const poll = async (): Promise<string[]> => {
    for (let i = 0; i < 3; i++) {
      world.pass(1_000)
      await world.runDue()
    }
    return runs.splice(0)
  }
  await poll()
  for (const key of ['a', 'b'])
    await deletions.put(owner, key, 1, { dueAtMs: world.wallMs() + 60_000 })
  await reminders.put(owner, 'missed', 1, { dueAtMs: world.wallMs() + 120_000 })
  world.leader('s1').env.aheadMs = 1_200_000
  expect(await poll(), 'one wrong clock').toEqual([])
  for (const { env } of world.nodes.values()) env.aheadMs = 1_200_000
  world.pass(10_000)
  expect(await poll()).toEqual(['missed'])
  await reminders.put(owner, 'new', 1, { dueAtMs: world.wallMs() + 500 })
  expect(await poll()).toEqual(['new'])
})

it('withholds scheduled items from clocks that are days ahead, unless all stay ahead', async () => {
  const dayMs = 86_400_000
  const world = new RoutedRecords({
    retention: { ...defaultRouterLimits.retention, graceMs: 30_000 }
  })
  const [owner = ''] = uidsOf(world.view, 's1', 1)
  const items = world.records.collection({ ...scheduleRecords.item, schema })
  await items.put(owner, 'now', 1, { dueAtMs: world.wallMs() })
  await items.put(owner, 'tomorrow', 1, { dueAtMs: world.wallMs() + dayMs })
  const dueFor = (aheadMs: number): number => {
    const request = { after: '', wallMs: Math.floor(world.wallMs()) + aheadMs }
    const ask = () => world.ask(world.leader('s1').endpoint, 'RECORDS_DUE', request, {})
    // The first request makes the leader read the clocks of its followers.
    ask()
    world.pass(1_000)
    const answer = ask()
    return answer.kind === 'RECORDS_DUE_OK' ? answer.payload.records.length : -1
  }
  expect([dueFor(0), dueFor(2 * dayMs)]).toEqual([1, 0])
  for (const { env } of world.nodes.values()) env.aheadMs = 2 * dayMs
  world.pass(14_000)
  expect([dueFor(0), dueFor(-2 * dayMs)]).toEqual([0, 1])
  world.pass(30_000)
  expect(dueFor(0)).toBe(2)
})

it('runs the tasks for healthy sets while those for another set hang', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const { records, stored } = new MemoryRecords()
  const tasks = records.collection({ name: 'sends', scope: 'shared', schema, hasTasks: true })
  const done: number[] = []
  const send = async ({ value }: { value: number }) =>
    value === 2 ? new Promise<void>(() => {}) : void done.push(value)
  records.onDue(tasks, send, ({ value }) => `in s${value}`)
  for (let i = 0; i < 20; i++) await tasks.put('ann', `${i}`, 2, { dueAtMs: 1 })
  await tasks.put('ann', 'last', 1, { dueAtMs: 1 })
  const findDue = async () => ({ records: [...stored.values()], next: '' })
  const setOf = (owner: string) => (owner === 'in s2' ? 's2' : 's1')
  onTestFinished(
    records.start({ log: silentLog, setIds: () => ['s1'], tenantOf: () => '', setOf, findDue })
  )
  await vi.advanceTimersByTimeAsync(duePollMs)
  expect(done).toEqual([1])
})
