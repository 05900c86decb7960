import { Prng } from '@ringset/base'
import { sketchError } from '@ringset/protocol/features'
import { probePrefix } from '@ringset/protocol/records'
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { dateOf } from '../../src/features/statistics/day-records.ts'
import { statisticsMethods } from '../../src/features/statistics/methods.ts'
import { csvOf, type Statistics } from '../../src/features/statistics/statistics.ts'
import { BranchStart } from '../../src/router/kernel/leader/fence/branch-start.ts'
import { FileQuota } from '../../src/services/files/file-quota.ts'
import { routerTable, twoSetTable, uidsOf } from '../support/router-table.ts'
import { StatisticsWorld } from '../support/statistics-world.ts'

/** What has happened to one user in one set. */
interface Fact {
  readonly day: number
  readonly uid: string
  readonly setId: string
  readonly kind: 'morning' | 'evening' | 'visit' | 'message' | 'new'
}

const dayCount = 60
const events = {
  tenant: 8,
  failovers: [5, 15, 16, 33, 47],
  clusterDown: [20, 21],
  secondSetDown: 25,
  setAdded: 30,
  setRemoved: 52
}
const isAcme = (uid: string): boolean => uid.startsWith('acme-')

/** Sixty days of a growing team. `facts` has the true counts. */
class Story {
  /** The set s3 has no slots at first. */
  readonly world = new StatisticsWorld(
    routerTable(1, twoSetTable().table!.runs, ['s1', 's2', 's3'])
  )
  readonly facts: Fact[] = []
  readonly #random = new Prng(1, 'statistics')
  readonly #users = Array.from({ length: 400 }, (_, i) => `${i % 4 === 0 ? 'acme-' : ''}user${i}`)
  readonly #known = new Set<string>()
  /** Users who connect on the first day, and send only heartbeats from then on. */
  readonly #permanent = uidsOf(this.world.routers.view, 's1', 3)
  /** Users whose slots move to s3. The first two are the owners of the records of s1 and s2. */
  readonly #moving = [
    ...['s1', 's2'].map(setId => this.world.records.requireSets().ownerIn(setId)),
    ...this.#users.slice(0, 6)
  ].filter(name => this.#permanent.every(uid => !this.#sharesSlot(uid, name)))

  async run(): Promise<void> {
    const { world } = this
    for (const uid of this.#permanent) world.connect(uid)
    for (let day = 0; day < dayCount; day++) {
      if (events.clusterDown.includes(day)) continue
      world.down.clear()
      if (day === events.secondSetDown) world.down.add('s2')
      for (const [i, setId] of ['s1', 's2', 's3'].entries()) {
        world.databaseBytes.set(setId, 10 ** (2 * i + 2) * (day + 1))
      }
      world.setClock(day, 8)
      if (day === events.tenant) world.addTenant('acme', 'acme-')
      await this.#shift(day, 'morning')
      world.setClock(day, 12)
      if (day === events.setAdded) this.#move('s3')
      if (day === events.setRemoved) this.#move('s1')
      if (day % 9 === 0) world.restartRecorders()
      await this.#shift(day, 'evening')
      world.setClock(day, 23)
      await world.idle()
    }
  }

  #sharesSlot(a: string, b: string): boolean {
    return this.world.routers.view.slotOf(a) === this.world.routers.view.slotOf(b)
  }

  #move(to: string): void {
    for (const name of this.#moving) {
      if (this.world.setOf(name) !== to) this.world.routers.move(name, to)
    }
  }

  /** The users of s1 prefer the morning, so the peaks of the sets are at different times. */
  async #shift(day: number, kind: 'morning' | 'evening'): Promise<void> {
    const { world } = this
    const present = this.#users.slice(0, 100 + 5 * day).filter(uid => {
      const isPreferred = (world.setOf(uid) === 's1') === (kind === 'morning')
      return this.#random.float() < (isPreferred ? 0.2 : 0.04) && !world.down.has(world.setOf(uid))
    })
    for (const uid of this.#permanent) {
      world.sync(uid, 'logic/l1')
      this.#note(day, uid, kind)
    }
    for (const uid of present) {
      world.connect(uid)
      this.#note(day, uid, kind)
    }
    await world.idle()
    world.setClock(day, kind === 'morning' ? 9 : 13)
    await world.idle()
    const retries = present.filter((_, i) => i % 2 === 0).map(uid => this.#send(day, uid))
    for (const uid of present) world.disconnect(uid)
    if (!events.failovers.includes(day)) return
    // The leader fails before it has saved these messages, and the visit of this user.
    const visitor = uidsOf(world.routers.view, 's1', 10 + day).at(-1)!
    world.connect(visitor)
    world.disconnect(visitor)
    this.facts.push({ day, uid: visitor, setId: 's1', kind: 'visit' })
    world.failOver('s1')
    for (const retry of retries) retry()
  }

  #send(day: number, uid: string): () => void {
    this.#note(day, uid, 'message')
    if (!this.#known.has(uid)) this.#note(day, uid, 'new')
    this.#known.add(uid)
    return this.world.send(uid)
  }

  #note(day: number, uid: string, kind: Fact['kind']): void {
    this.facts.push({ day, uid, setId: this.world.setOf(uid), kind })
  }
}

/** Compares each day's statistics with its recorded facts. */
function expectTrue({ days }: Statistics, facts: readonly Fact[], firstDay: number): void {
  const activeIn = (day: number, length: number): number => {
    const within = facts.filter(fact => fact.day <= day && fact.day > day - length)
    return new Set(within.map(({ uid }) => uid)).size
  }
  for (const day of new Set(facts.map(fact => fact.day))) {
    const date = dateOf(firstDay + day)
    const found = days.find(one => one.date === date)!
    const count = (kind: Fact['kind']) => facts.filter(f => f.day === day && f.kind === kind).length
    expect(found, `day ${day}`).toMatchObject({
      messages: count('message'),
      newUsers: count('new'),
      peakConnections: Math.max(count('morning'), count('evening'))
    })
    const estimates = [found.dailyActiveUsers, found.weeklyActiveUsers, found.monthlyActiveUsers]
    for (const [i, length] of [1, 7, 30].entries()) {
      const users = activeIn(day, length)
      const allowed = Math.max(3 * sketchError * users, users < 15 ? 1 : 2)
      expect(Math.abs(estimates[i]! - users), `${length} days to ${day}`).toBeLessThanOrEqual(
        allowed
      )
    }
  }
}

describe('60 days with failovers, outages, a new tenant, and a set that comes and goes', () => {
  const story = new Story()
  const { world, facts } = story
  beforeAll(() => story.run())

  it('the cluster has the true counts', async () => {
    const statistics = await world.read()
    expect(statistics).toMatchObject({ sets: ['s1', 's2', 's3'], isPartial: false })
    expect(statistics.days).toHaveLength(dayCount)
    expectTrue(statistics, facts, world.firstDay)
  })

  it.each(['s1', 's2', 's3'])('the set %s has the true counts', async setId => {
    const own = facts.filter(fact => fact.setId === setId)
    expect(own.length).toBeGreaterThan(50)
    expectTrue(await world.read({ setId }), own, world.firstDay)
  })

  it('the tenant has the true counts from its first day on, and no others', async () => {
    const statistics = await world.read({ tenant: { id: 'acme', prefix: 'acme-' } })
    expect(statistics.days[0]!.date).toBe(dateOf(world.firstDay + events.tenant))
    const own = facts.filter(({ uid, day }) => isAcme(uid) && day >= events.tenant)
    expectTrue(statistics, own, world.firstDay)
    expect((await world.read({ tenant: { id: 'acme', prefix: 'other-' } })).days).toEqual([])
  })

  it('days without a set are partial, and days without any have no statistics', async () => {
    const { days } = await world.read()
    const partial = [...days.keys()].filter(day => days[day]!.isPartial)
    const afterOutage = events.clusterDown.at(-1)! + 1
    expect(partial).toEqual([
      0,
      ...events.clusterDown,
      afterOutage,
      events.secondSetDown,
      dayCount - 1
    ])
    const restored = await world.read({ restoredDay: world.firstDay + 3 })
    expect(restored.days.slice(2, 5).map(day => day.isPartial)).toEqual([false, true, false])
    const lines = csvOf(days).split('\r\n')
    expect(lines[0]).toBe(
      'date,dailyActiveUsers,weeklyActiveUsers,monthlyActiveUsers,newUsers,messages,peakConnections,databaseBytes,fileBytes,isPartial'
    )
    expect(lines[21]).toBe(`${days[20]!.date},,,,,,,,,true`)
    const { days: ofSet } = await world.read({ setId: 's2' })
    expect(ofSet[events.secondSetDown]).toMatchObject({ messages: undefined, isPartial: true })
  })

  it('the size of the databases is that of the sets with slots', async () => {
    const { days } = await world.read()
    const { secondSetDown, setAdded, setRemoved } = events
    const perDay = (day: number) => (days[day]!.databaseBytes ?? Number.NaN) / (day + 1)
    expect([0, secondSetDown, setAdded, setRemoved - 1, setRemoved].map(perDay)).toEqual([
      10_100,
      Number.NaN,
      1_010_100,
      1_010_100,
      10_100
    ])
  })

  it('a read while a set is down says so', async () => {
    world.down.add('s2')
    const { days, isPartial } = await world.read().finally(() => world.down.clear())
    expect([isPartial, days.at(-2)!.isPartial]).toEqual([true, true])
  })

  function call(request: object, tenant = '') {
    const table = () => world.routers.view
    const key = { tenant }
    const caller = {
      key,
      tenant: table().table!.tenants.find(({ id }) => id === tenant),
      charge() {}
    }
    const ports = { caller, table, records: world.records, clock: world.records }
    return statisticsMethods.getStatistics.run(request as never, ports as never)
  }

  it('the API selects the days, and has them as CSV', async () => {
    const { days } = await world.read()
    expect(await call({})).toMatchObject({ days: days.slice(-30), activeUsersError: 0.017 })
    expect((await call({ days: 731 })).days).toEqual(days)
    const { csv } = await call({ days: 3, until: days[40]!.date, format: 'csv' })
    expect(csv).toBe(csvOf(days.slice(38, 41)))
    expect((await call({ until: '1999-12-31' })).days).toEqual([])
  })

  it('the API counts the days back from a date in the future', async () => {
    const { days } = await world.read()
    const until = new Date(Date.parse(days.at(-1)!.date) + 86_400_000).toISOString().slice(0, 10)
    expect((await call({ days: 3, until })).days).toEqual(days.slice(-2))
    expect((await call({ days: 1, until })).days).toEqual([])
    expect((await call({ days: 731, until: '9999-12-31' })).days).toEqual([])
  })

  it('the API gives a key with a tenant only the statistics of that tenant', async () => {
    const { days } = await world.read({ tenant: { id: 'acme' } })
    expect(await call({ days: 731 }, 'acme')).toMatchObject({ days, sets: [] })
  })

  it.each([
    [{ tenant: 'other' }, 'acme', 'OUTSIDE_TENANT'],
    [{ tenant: '*' }, 'acme', 'OUTSIDE_TENANT'],
    [{}, 'removed', 'OUTSIDE_TENANT'],
    [{ set: 's1' }, 'acme', 'SCOPE_MISSING'],
    [{ tenant: '*' }, '', 'TENANT_UNKNOWN'],
    [{ tenant: 'acm' }, '', 'TENANT_UNKNOWN'],
    [{ set: 's9' }, '', 'SET_UNKNOWN'],
    [{ days: 0 }, '', 'BAD_REQUEST'],
    [{ days: 732 }, '', 'BAD_REQUEST'],
    [{ until: '2027-02-30' }, '', 'BAD_REQUEST']
  ])('the API refuses %j of a key with the tenant "%s"', async (request, tenant, code) => {
    await expect(call(request, tenant)).rejects.toMatchObject({ code })
  })

  it('the records name no user', () => {
    const rows = ['s1', 's2'].flatMap(setId => [...world.routers.leader(setId).disk.rows])
    const own = rows.filter(([key]) => key.includes('/record/') && key.includes('/local-day'))
    expect(own.length).toBeGreaterThan(4 * dayCount)
    expect(own.filter(([key, row]) => /user\d/.test(`${key} ${row}`))).toEqual([])
  })
})

describe('the statistics', () => {
  const [ann, bob, cid] = uidsOf(twoSetTable(), 's1', 3) as [string, string, string]

  /** Lets the recorders save at this hour of a day, and returns the statistics of that day. */
  async function savedAt(world: StatisticsWorld, day: number, hour: number, tenant?: string) {
    world.setClock(day, hour)
    await world.idle()
    return (await world.read(tenant ? { tenant: { id: tenant } } : {})).days.at(-1)
  }

  /** Like a log from before version 2.2.0, its sets have no witnessed branch until `finalize`. */
  function worldBeforeCounting() {
    const held = vi.spyOn(BranchStart.prototype, 'start').mockReturnValue()
    onTestFinished(() => held.mockRestore())
    const world = new StatisticsWorld(twoSetTable())
    const finalize = (): void => {
      const starts = [...held.mock.contexts] as BranchStart[]
      held.mockRestore()
      for (const start of starts) start.start()
      world.routers.pass(200)
    }
    return { world, finalize }
  }

  it('add no log entry for a message, and none while nothing changes', async () => {
    const world = new StatisticsWorld(twoSetTable())
    for (const hour of [1, 2]) await savedAt(world, 0, hour)
    const { log } = world.routers.groups.get('s1')!
    const before = log.length
    await savedAt(world, 0, 3)
    for (let i = 0; i < 100; i++) world.send(ann)
    expect(log.length - before).toBe(100)
    expect(await savedAt(world, 0, 4)).toMatchObject({ messages: 100 })
    expect(log.length - before).toBe(101)
  })

  it('have a user whom only the failed leader and the log have seen, and no webhook', async () => {
    const world = new StatisticsWorld(twoSetTable())
    world.connect(ann)
    world.disconnect(ann)
    world.failOver('s1')
    world.sync(bob, 'control/n1')
    expect(await savedAt(world, 0, 1)).toMatchObject({ dailyActiveUsers: 1 })
  })

  it('begin with the first witnessed branch, and existing users are not new', async () => {
    const { world, finalize } = worldBeforeCounting()
    for (const uid of [ann, bob]) world.connect(uid)
    world.send(ann)
    world.routers.pass(60_000)
    const { rows } = world.routers.leader('s1').disk
    expect([...rows.keys()].filter(key => key.includes('daily-counts'))).toEqual([])
    finalize()
    for (const uid of [ann, bob]) world.send(uid)
    expect(await savedAt(world, 0, 2)).toMatchObject({ messages: 2, newUsers: 1 })
  })

  it('count each file once: from before the upgrade, and through moves and a split', async () => {
    const { world, finalize } = worldBeforeCounting()
    const quota = new FileQuota(world.records)
    const upload = (uid: string, sizeBytes: number) =>
      quota.charge(`${sizeBytes}`, { uid, session: 'group/a', sizeBytes }, 0)
    await upload(ann, 100_000)
    await upload('acme-eve', 200_000)
    finalize()
    await upload(cid, 400_000)
    expect(await savedAt(world, 0, 1)).toMatchObject({ fileBytes: undefined })
    expect(await savedAt(world, 0, 2)).toMatchObject({ fileBytes: 700_000 })
    world.routers.move(ann, 's2')
    world.addTenant('acme', 'acme-')
    await quota.release(cid, '400000')
    await savedAt(world, 1, 1)
    expect(await savedAt(world, 1, 2)).toMatchObject({ fileBytes: 300_000 })
    expect(await savedAt(world, 1, 2, 'acme')).toMatchObject({ fileBytes: 200_000 })
  })

  it('leave out probes', async () => {
    const world = new StatisticsWorld(twoSetTable())
    const probe = `${probePrefix}1`
    world.connect(probe)
    world.send(probe)
    world.sync(probe, 'logic/l1')
    const nothing = { dailyActiveUsers: 0, newUsers: 0, messages: 0 }
    expect(await savedAt(world, 0, 1)).toMatchObject(nothing)
  })

  it('count a name as a new user when it connects, once, and also after a move', async () => {
    const world = new StatisticsWorld(twoSetTable())
    for (const uid of [ann, 'mistyped']) world.send(uid)
    expect(await savedAt(world, 0, 1)).toMatchObject({ messages: 2, newUsers: 0 })
    world.routers.move(ann, 's2')
    world.setClock(1, 0)
    world.connect(ann)
    world.failOver('s2')
    world.connect(ann)
    expect(await savedAt(world, 1, 1)).toMatchObject({ newUsers: 1 })
  })

  it('keep a day for two years and a month', async () => {
    const world = new StatisticsWorld(twoSetTable())
    await savedAt(world, 0, 1)
    const sets = world.records.requireSets()
    const request = { key: 's/local-day/', after: '', limit: 10 }
    const [record] = (await sets.call('s1', 'RECORDS_FIND', request)).records
    expect(record!.dueAtMs / 86_400_000 - world.firstDay).toBe(761)
  })
})
