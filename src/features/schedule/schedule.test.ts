import { type ErrorCode, noMetrics, Prng, RingsetError } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import { type Content, decodeBody } from '@ringset/protocol/content'
import type { PayloadOf } from '@ringset/protocol/packets'
import { encodeValue, fileRecords, keyIn } from '@ringset/protocol/records'
import { scheduleRecords } from '@ringset/protocol/server'
import { highestLevel } from '@ringset/routing-table'
import type { ServiceContext } from '@ringset/services/foundation'
import { Records } from '@ringset/services/records'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it } from 'vitest'
import { Schedule } from './schedule.ts'
import { ScheduleTasks } from './schedule-tasks.ts'

const session = 'group/team'
const notes = 'p2p/ann/ann'
const hourMs = 3_600_000

/** The schedule of `ann`, with routers in memory. Each request to them passes through `deliver`. */
class World {
  nowMs = 1_000 * hourMs
  readonly memory = new MemoryRecords(() => this.nowMs)
  readonly table = {
    level: highestLevel,
    clusterId: 'a',
    lineage: { mode: 'production' },
    recovery: undefined as { era: number; epoch: number } | undefined
  }
  /** The epoch at which the slot of `ann` last moved. */
  slotEpoch = 1
  readonly stored: { session: string; text: string }[] = []
  /** Keyed by session. */
  readonly refusals = new Map<string, ErrorCode>()
  readonly schedule: Schedule
  readonly context: ServiceContext
  readonly access = {
    accountId: 'a',
    bannedSinceMs: 0,
    notBeforeMs: 0,
    endedSignIns: [] as number[]
  }
  deliver = <T>(request: () => Promise<T>): Promise<T> => request()
  readonly #records = new Records({
    wallMs: () => this.nowMs,
    call: (owner, kind, payload) => this.deliver(() => this.memory.call(owner, kind, payload))
  })

  constructor() {
    const context = {
      records: this.#records,
      metrics: noMetrics,
      clock: { wallMs: () => this.nowMs },
      config: { limits: { bodyBytes: 65_536 }, files: { unsentMs: hourMs } },
      table: () => ({
        table: this.table,
        slotOf: () => 0,
        owner: () => ({ setId: 's1', slotEpoch: this.slotEpoch })
      }),
      asUser: () => ({
        check: async () => {},
        checkRecipient: async () => false,
        append: (message: { session: string; body: Content }, fields: { permit: number }) =>
          this.#append(message.session, message.body, fields.permit)
      }),
      asBackend: () => ({
        request: (_uid: string, kind: string, message: PayloadOf<'APPEND'>) =>
          kind === 'LOOKUP'
            ? { users: [this.access] }
            : this.#append(message.session, decodeBody(message).content, message.header!.permit!)
      })
    } as unknown as ServiceContext
    this.context = context
    this.schedule = new Schedule(context)
    new ScheduleTasks(context).handle()
  }

  add(id: string, body = id, aheadMs = hourMs) {
    return this.schedule.add('ann', id, {
      kind: 'message',
      session,
      body,
      atMs: this.nowMs + aheadMs
    })
  }

  /** Advances the clock and runs the due tasks. Tasks that fail remain due. */
  pass(ms: number): Promise<void> {
    this.nowMs += ms
    const records = [...this.memory.stored.values()]
      .filter(({ dueAtMs }) => dueAtMs > 0 && dueAtMs <= this.nowMs)
      .reverse()
    return this.#records.runDue(
      async () => ({ records, next: '' }),
      () => {}
    )
  }

  textsIn(place: string): string[] {
    return this.stored.filter(one => one.session === place).map(({ text }) => text)
  }

  /** Mimics the routers, but without message deduplication. */
  #append(place: string, { text }: Content, permit: number) {
    return this.deliver(async () => {
      const refusal = this.refusals.get(place)
      if (refusal) throw new RingsetError(refusal)
      const key = `${parseSession(place).routingKey}\n${keyIn(scheduleRecords.permit, `${permit}`)}`
      const record = this.memory.stored.get(key)
      const value = record && JSON.parse(`${record.value}`)
      if (value?.msgid !== 0) throw new RingsetError('DUPLICATE_EXPIRED')
      const msgid = this.stored.push({ session: place, text })
      this.memory.stored.set(key, {
        ...record!,
        version: msgid,
        value: encodeValue({ ...value, msgid })
      })
      return { msgid }
    })
  }
}

const turn = () => new Promise(resolve => setImmediate(resolve))

/** Delays requests by a random number of ticks, and drops some requests and responses. */
function disturb(world: World, random: Prng): void {
  world.deliver = async request => {
    for (let left = random.below(8) === 0 ? random.below(80) : 0; left >= 0; left--) await turn()
    if (random.below(20) === 0) throw new RingsetError('TIMEOUT')
    const result = await request()
    if (random.below(20) === 0) throw new RingsetError('TIMEOUT')
    return result
  }
}

it('sends once, and tells the truth about a change or a cancellation that races with it', async () => {
  const outcomes = new Set<string>()
  const race = async (seed: number): Promise<void> => {
    const world = new World()
    const random = new Prng(seed)
    await world.add('m', 'old')
    disturb(world, random)
    const runs: Promise<unknown>[] = []
    let answer: Promise<string> | undefined
    const action = seed % 2 === 0 ? 'cancel' : 'change'
    const actsAt = random.below(30)
    // Each run begins while the earlier ones may still be in progress.
    for (let step = 0; step < 60; step++) {
      if (step % 15 === 0) runs.push(world.pass(hourMs))
      if (step === actsAt) {
        const change = { body: 'new', atMs: world.nowMs + hourMs }
        const call =
          action === 'cancel'
            ? world.schedule.cancel('ann', 'm')
            : world.schedule.change('ann', 'm', change)
        answer = call.then(
          () => 'done',
          error => error.code
        )
      }
      await turn()
    }
    await Promise.all([...runs, answer])
    world.deliver = request => request()
    for (const ms of [hourMs, 25 * hourMs, hourMs]) await world.pass(ms)
    const sent = world.textsIn(session).join()
    const result = await answer
    // A change that arrives an hour late is refused because its time has passed.
    if (result === 'TIMEOUT' || result === 'BAD_REQUEST')
      expect(sent, `${seed}`).toMatch(/^(old|new|)$/)
    else outcomes.add(`${action} ${result}: ${sent}`)
    expect([...world.memory.stored.keys()], `${seed}`).toEqual([])
  }
  await Promise.all(Array.from({ length: 200 }, (_, seed) => race(seed)))
  expect([...outcomes].sort()).toEqual([
    'cancel ALREADY_SENT: old',
    'cancel done: ',
    'change ALREADY_SENT: old',
    'change done: new'
  ])
})

it('keeps a refused message, reports that once, and sends it after a change', async () => {
  const world = new World()
  const text = 'long '.repeat(5_000)
  await world.add('m', text)
  world.refusals.set(session, 'BANNED').set(notes, 'BANNED')
  for (let i = 0; i < 3; i++) await world.pass(hourMs)
  world.refusals.clear()
  for (let i = 0; i < 3; i++) await world.pass(hourMs)
  expect(world.stored).toEqual([{ session: notes, text: expect.stringContaining('was not sent') }])
  expect(await world.schedule.list('ann')).toMatchObject([
    { state: 'failed', error: 'BANNED', content: { text } }
  ])
  await world.schedule.change('ann', 'm', { atMs: world.nowMs })
  await world.pass(1)
  expect(world.textsIn(session)).toEqual([text])
  expect(await world.schedule.list('ann')).toEqual([])
})

it.each([
  ['SET_UNAVAILABLE', 23 * hourMs, 'SCHEDULE_MISSED'],
  ['HOOK_FAILED', 60_000, 'HOOK_FAILED']
] as const)('retries after %s for a limited time', async (code, patientMs, error) => {
  const world = new World()
  await world.add('m')
  world.refusals.set(session, code)
  await world.pass(hourMs + patientMs)
  expect(await world.schedule.list('ann')).toMatchObject([{ state: 'waiting' }])
  await world.pass(2 * hourMs)
  expect(await world.schedule.list('ann')).toMatchObject([{ state: 'failed', error }])
})

it('a trial sends nothing, and after the takeover a message needs a confirmation', async () => {
  const world = new World()
  await Promise.all([world.add('due'), world.add('later', 'later', 9 * hourMs)])
  const reminder = { kind: 'reminder', about: undefined, body: 'tea', atMs: world.nowMs } as const
  await world.schedule.add('ann', 'r', reminder)
  Object.assign(world.table, { clusterId: 'b', lineage: { mode: 'trial' } })
  await world.pass(2 * hourMs)
  expect(world.stored).toEqual([])
  world.table.lineage.mode = 'production'
  await world.pass(hourMs)
  expect(world.textsIn(notes).sort()).toEqual([expect.stringContaining('backup'), '⏰ tea'])
  const errors = (await world.schedule.list('ann')).map(({ error }) => error)
  expect(errors).toEqual(['SCHEDULE_RESTORED', 'SCHEDULE_RESTORED'])
  await world.schedule.change('ann', 'later', {})
  await world.pass(6 * hourMs)
  expect(world.textsIn(session)).toEqual(['later'])
})

it('a message needs a confirmation after the former cluster has taken over again', async () => {
  const world = new World()
  await world.add('before')
  Object.assign(world.table, { lineage: { mode: 'production', takeoverEpoch: 9 } })
  await world.add('after', 'after', 2 * hourMs)
  await world.pass(2 * hourMs)
  expect(world.textsIn(session)).toEqual(['after'])
  expect(await world.schedule.list('ann')).toMatchObject([{ error: 'SCHEDULE_RESTORED' }])
})

it.each([
  ['lose move add', 'sent'],
  ['add move', 'sent'],
  ['add lose', 'sent'],
  ['add move lose', 'sent'],
  ['move add lose lose', 'sent'],
  ['lose add move', 'sent'],
  ['add lose move confirm', 'sent'],
  ['add lose move', 'held'],
  ['add lose move lose', 'held'],
  ['lose add loseToo move', 'held'],
  ['add lose move confirm lose move', 'held']
])('after the recovery of sets and moves of its slot (%s), a message is %s', async (steps, end) => {
  const world = new World()
  const { table, schedule } = world
  for (const [i, step] of steps.split(' ').entries()) {
    const [era, epoch] = [(table.recovery?.era ?? 0) + 1, i + 2]
    if (step === 'add') await world.add('m')
    else if (step === 'confirm') await schedule.change('ann', 'm', {})
    else if (step === 'move') world.slotEpoch = epoch
    else table.recovery = { era, epoch: step === 'loseToo' ? table.recovery!.epoch : epoch }
  }
  const [listed] = await schedule.list('ann')
  await world.pass(hourMs)
  expect([listed!.error, world.textsIn(session), world.textsIn(notes).length]).toEqual(
    end === 'held' ? ['SCHEDULE_RESTORED', [], 1] : [undefined, ['m'], 0]
  )
})

it('messages with one time keep their order, and a repeated request adds none', async () => {
  const world = new World()
  for (const id of ['c', 'a', 'x', 'd', 'b', 'c']) await world.add(id)
  await world.schedule.cancel('ann', 'x')
  await world.schedule.change('ann', 'a', { body: 'A' })
  await world.pass(hourMs + 60_000)
  for (let i = 0; i < 4; i++) await world.pass(30_000)
  await world.add('c', 'c', -hourMs)
  await world.pass(hourMs)
  expect(world.textsIn(session)).toEqual(['c', 'A', 'd', 'b'])
})

it('messages with one time follow each other within a poll, however late they are', async () => {
  const world = new World()
  const ids = ['a', 'b', 'c', 'd', 'e']
  for (const id of ids) await world.add(id)
  await world.pass(hourMs + 300_000)
  for (let i = 1; i < ids.length; i++) await world.pass(2_000)
  expect(world.textsIn(session)).toEqual(ids)
})

it('keeps the attachments of a message until a week after its time, or until its cancellation', async () => {
  const world = new World()
  const files = world.memory.records.collection(fileRecords.file)
  const file = { id: 'f'.repeat(32), name: 'a', type: 'a/b', sizeBytes: 1 }
  const record = { ...file, session, uid: 'ann', state: 'ready', msgid: 0, inlineType: '' } as const
  await files.put('team', file.id, record, { dueAtMs: world.nowMs + hourMs })
  const hoursLeft = async () => ((await files.get('team', file.id))!.dueAtMs - world.nowMs) / hourMs
  const draft = { session, body: { text: '', files: [file] }, atMs: world.nowMs + 48 * hourMs }
  await world.schedule.add('ann', 'm', { ...draft, kind: 'message' })
  expect(await hoursLeft()).toBe(9 * 24)
  await world.schedule.add('ann', 'other', { ...draft, kind: 'message' })
  await world.schedule.cancel('ann', 'other')
  expect(await hoursLeft(), 'a shared file').toBe(9 * 24)
  await world.schedule.cancel('ann', 'm')
  expect(await hoursLeft()).toBe(1)
})

it('a short content with many values takes several parts of the quota', async () => {
  const world = new World()
  const body = { text: 'a', fields: { list: Array.from({ length: 950 }, () => ({})) } }
  await world.schedule.add('ann', 'a', { kind: 'message', session, body, atMs: world.nowMs })
  const parts = [...world.memory.stored.keys()].filter(key =>
    key.includes(keyIn(scheduleRecords.part, 'a/'))
  )
  expect(parts).toHaveLength(10)
  expect(await world.schedule.list('ann')).toMatchObject([{ content: body }])
})

it.each([{ notBeforeMs: 6 }, { endedSignIns: [5] }])(
  'a message of a revoked sign-in waits for a confirmation (%j)',
  async revocation => {
    const world = new World()
    const [ended, valid] = [new Schedule(world.context, 5), new Schedule(world.context, 7)]
    const draft = { kind: 'message', session, atMs: world.nowMs } as const
    await valid.add('ann', 'a', { ...draft, body: 'valid' })
    await ended.add('ann', 'b', { ...draft, body: 'held' })
    Object.assign(world.access, revocation)
    expect((await valid.list('ann')).map(one => one.error)).toEqual([
      undefined,
      'SCHEDULE_SIGNED_OUT'
    ])
    await world.pass(hourMs)
    expect(world.textsIn(session)).toEqual(['valid'])
    await valid.change('ann', 'b', { atMs: world.nowMs })
    await world.pass(1)
    expect(world.textsIn(session)).toEqual(['valid', 'held'])
  }
)

it('a message needs a confirmation after its set was resumed from older data', async () => {
  const world = new World()
  await world.add('before')
  world.slotEpoch = 4
  Object.assign(world.table, { resumptions: [{ setId: 's1', epoch: 4 }] })
  await world.add('after', 'after', 2 * hourMs)
  await world.pass(2 * hourMs)
  expect(world.textsIn(session)).toEqual(['after'])
})

it('a new account with the same name does not send the messages of the former one', async () => {
  const world = new World()
  const draft = { kind: 'message', session, body: 'old', atMs: world.nowMs } as const
  await new Schedule(world.context, 5).add('ann', 'a', draft)
  world.access.accountId = 'b'
  await world.pass(hourMs)
  expect(world.textsIn(session)).toEqual([])
})
