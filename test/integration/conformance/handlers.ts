import { join } from 'node:path'
import { CanaryOperator, KeyOperator } from '@ringset/operations/operators'
import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { isLongRun } from '../../support/sample.ts'
import {
  type Answer,
  type Caller,
  dataWith,
  httpCaller,
  Instance,
  type InstanceOptions,
  type Language,
  languages,
  sdkCaller
} from './handler-parties.ts'
import { type Stage, shortPrefix } from './stage.ts'

const patienceMs = 60_000

const nested = (levels: number): unknown => (levels === 0 ? 1 : { a: nested(levels - 1) })

const inEachLanguage = <T>(step: (language: Language) => Promise<T>) =>
  Promise.all(languages.map(step))

async function started(stage: Stage, language: Language, options: InstanceOptions) {
  const instance = new Instance(stage, language, options)
  expect(await instance.started()).toBe('ok')
  return instance
}

/** Each user has a device with the SDK, and one that uses HTTP. */
async function callersOf(stage: Stage, uids: readonly string[]): Promise<Caller[]> {
  const connected = await Promise.all(uids.map(uid => sdkCaller(stage, uid)))
  return [...connected, ...uids.map(uid => httpCaller(stage, uid))]
}

/** Each caller sends requests to the instances of both languages, until `stop`. */
function traffic(callers: readonly Caller[], isKeyed: (caller: Caller) => boolean = () => false) {
  const answers: (Answer & { id: string })[] = []
  let isOver = false
  const loops = callers.map(async caller => {
    while (!isOver) {
      await inEachLanguage(async language => {
        const data = dataWith({ delayMs: 100 })
        const key = isKeyed(caller) ? data.id : undefined
        answers.push({ id: data.id, ...(await caller.request(`${language}.run`, data, key)) })
      })
    }
  })
  onTestFinished(() => {
    isOver = true
  })
  return {
    /** Asserts that no request failed, and that a handler ran once for each. */
    async stop(instances: readonly Instance[]): Promise<void> {
      isOver = true
      await Promise.all(loops)
      expect(answers.filter(({ code }) => code)).toEqual([])
      const runs = () => instances.flatMap(({ ran }) => ran)
      const ids = new Set(answers.map(({ id }) => id))
      const count = () => runs().filter(id => ids.has(id)).length
      await expect.poll(count, { timeout: patienceMs }).toBe(ids.size)
    }
  }
}

/** The rows of docs/build/handlers.md#retries, for each kind of caller and of instance. */
export function handlerTests(stageOf: () => Stage): void {
  it('handlers get verified requests, and their results and refusals reach the caller', async () => {
    const stage = stageOf()
    const keys = new KeyOperator(stage.cluster.cluster.control)
    const permissions = {
      scopes: ['handlers:node', 'handlers:python'],
      expiresAtMs: 0,
      callsPerSecond: 0
    }
    const { secret: key } = await keys.create({ name: 'short', tenant: 'short', ...permissions })
    const callers = await callersOf(stage, [`${shortPrefix}ann`, `${shortPrefix}bob`])
    const caFile = join(stage.cluster.directory, 'pki/ca.pem')
    const outsider = await sdkCaller(stage, 'outsider')

    await inEachLanguage(async language => {
      const instance = await started(stage, language, { name: 'a', key, caFile })
      const name = `${language}.run`
      const foreign = outsider.request(name, dataWith())
      for (const { uid, deviceId, request } of callers) {
        const { result } = await request(name, dataWith({ uid: 'root' }))
        expect(result).toEqual({ uid, deviceId, tenant: 'short', name: 'a', version: '1' })
        for (const echo of [null, 'Grüße 👋', Array.from({ length: 4_000 }, (_, i) => i)]) {
          expect(await request(name, dataWith({ echo }))).toEqual({ result: echo })
        }
        expect(await request(name, dataWith({ refuse: 'ORDER_SHIPPED' }))).toEqual({
          code: 'HANDLER_REFUSED',
          reason: 'ORDER_SHIPPED',
          text: 'Über the limit'
        })
        for (const [text, shown] of [
          ['', 'NO'],
          ['€'.repeat(400), '€'.repeat(333)]
        ]) {
          expect(await request(name, dataWith({ refuse: 'NO', text }))).toEqual({
            code: 'HANDLER_REFUSED',
            reason: 'NO',
            text: shown
          })
        }
        for (const exits of ['system', 'other']) {
          expect((await request(name, dataWith({ exits }))).code).toBe('HANDLER_FAILED')
        }
        // The data has one level more than `echo`, and a wrapped result has two more.
        const deep = (levels: number, fields = {}) =>
          request(name, dataWith({ echo: nested(levels), ...fields }))
        expect(await deep(30)).toEqual({ result: nested(30) })
        expect((await deep(31)).code).toBe('REQUEST_TOO_LARGE')
        expect((await deep(29, { wraps: true })).result).toEqual([[nested(29)]])
        expect((await deep(30, { wraps: true })).code).toBe('HANDLER_FAILED')
        expect((await request(name, dataWith({ inexact: true }))).code).toBe('HANDLER_FAILED')
        const failed = await request(name, dataWith({ fail: true }))
        expect(failed.code).toBe('HANDLER_FAILED')
        expect(failed.text).not.toContain('secret')
      }
      const { request } = callers[0]!
      const refusalOf = async (echo: unknown) => (await request(name, dataWith({ echo }))).code
      expect(await refusalOf(new Map())).toBe('INVALID_ARGUMENT')
      expect(await refusalOf(Array(6_000).fill(0))).toBe('REQUEST_TOO_LARGE')
      expect(await request(name, dataWith({ declines: true, echo: 1 }), 'd')).toEqual({ result: 1 })
      // Both users choose the same key and the same data, each on two devices at once.
      const data = { sku: 'x', id: 'twice', lines: [{ qty: 1, price: 2.5 }] }
      const answers = await Promise.all(callers.map(({ request }) => request(name, data, 'k')))
      expect(answers.map(({ result }) => result.uid)).toEqual(callers.map(({ uid }) => uid))
      expect((await callers[0]!.request(name, dataWith(), 'k')).code).toBe('IDEMPOTENCY_KEY_REUSED')
      expect((await foreign).code).toBe('NO_HANDLER')
      expect(await instance.stop('SIGTERM')).toBe(0)
      expect(instance.ran.filter(id => id === data.id)).toHaveLength(2)
    })
  })

  it('handlers that outlive their deadlines count for their user, and prolong a drain', async () => {
    const stage = stageOf()
    const [eve, ann, , annByHttp] = await callersOf(stage, ['eve', 'ann'])
    const soon = { timeout: patienceMs }
    await inEachLanguage(async language => {
      const name = `${language}.run`
      const instance = await started(stage, language, { name: 'a', concurrency: 8 })
      const late = async () => {
        const { code } = await eve!.request(name, { id: 'late', waits: true }, undefined, 150)
        return code === 'OVERLOADED' && instance.ran.length >= 2
      }
      await expect.poll(late, soon).toBe(true)
      expect(instance.ran).toHaveLength(2)
      const first = await ann!.request(name, { id: 'keyed' }, 'k')
      expect(first.result.name).toBe('a')

      const stopped = instance.stop('SIGTERM')
      const isDraining = async () => (await ann!.request(name, dataWith(), undefined, 200)).code
      await expect.poll(isDraining, soon).toBe('NO_HANDLER')
      for (const { request } of [ann!, annByHttp!]) {
        expect(await request(name, { id: 'keyed' }, 'k')).toEqual(first)
      }
      instance.release()
      expect(await stopped).toBe(0)
      expect(instance.ran.filter(id => id === 'released')).toHaveLength(2)
    })
  })

  it('handlers may block their instance, and one that crashes ends two of three', async () => {
    const stage = stageOf()
    const [ann, , , bobByHttp] = await callersOf(stage, ['ann', 'bob'])
    await inEachLanguage(async language => {
      const name = `${language}.run`
      const all = await Promise.all(
        ['a', 'b', 'c'].map(one => started(stage, language, { name: one }))
      )
      const runsOf = (id: string) => all.flatMap(({ ran }) => ran).filter(one => one === id).length
      const slow = await ann!.request(name, { id: 'slow', blocksMs: 2_500, echo: 1 }, 'slow')
      expect([slow, runsOf('slow')]).toEqual([{ result: 1 }, 1])
      for (let i = 0; i < 2; i++) {
        const { code } = await bobByHttp!.request(name, { id: 'bad', crashes: true }, 'bad')
        expect(code).toBe('HANDLER_CRASHED')
      }
      expect((await ann!.request(name, dataWith({ echo: 1 }), 'next')).result).toBe(1)
      const codes = await Promise.all(all.map(one => one.stop('SIGTERM')))
      expect([codes.toSorted(), runsOf('bad')]).toEqual([[0, 1, 1], 2])
    })
  })

  it('handlers start, are released to some users, drain and die under traffic', async () => {
    const stage = stageOf()
    const canary = new CanaryOperator(stage.cluster.cluster.control)
    const uids = (
      await Promise.all(['s1', 's2'].map(set => stage.cluster.usersOf(set, 3, 'h')))
    ).flat()
    const callers = await callersOf(stage, uids)
    const startAll = (options: InstanceOptions) =>
      inEachLanguage(one => started(stage, one, options))
    const places = async (field: 'name' | 'version'): Promise<string[][]> =>
      inEachLanguage(one =>
        Promise.all(
          callers.map(
            async ({ request }) => (await request(`${one}.run`, dataWith())).result[field]
          )
        )
      )
    const everywhere = (of: (uid: string) => string) =>
      languages.map(() => callers.map(({ uid }) => of(uid)))
    const soon = { timeout: patienceMs }

    const first = await startAll({ name: 'a' })
    await places('name')
    const running = traffic(callers)
    const newer = await startAll({ name: 'c', version: '0.9' })
    expect(await places('name')).toEqual(everywhere(() => 'a'))
    const listed = async () =>
      (await stage.cluster.status()).handlers?.map(one => `${one.instance}${one.linked.length}`)
    await expect.poll(listed, soon).toEqual(['a4', 'a4', 'c4', 'c4'])

    const chosen = [uids[0]!, uids[5]!]
    const keyed = (key: string) =>
      inEachLanguage(
        async one => (await callers[0]!.request(`${one}.run`, { id: key }, key)).result.name
      )
    expect(await keyed('before')).toEqual(['a', 'a'])
    await canary.set({ version: '0.9', percent: 0, uids: chosen, prefixes: [] })
    const released = everywhere(uid => (chosen.includes(uid) ? '0.9' : '1'))
    await expect.poll(() => places('version'), soon).toEqual(released)
    expect([...(await keyed('before')), ...(await keyed('during'))]).toEqual(['a', 'a', 'c', 'c'])
    await canary.undo('')
    await expect.poll(() => places('name'), soon).toEqual(everywhere(() => 'a'))
    expect(await keyed('during')).toEqual(['c', 'c'])

    // These handlers use their client while it drains.
    const slow = dataWith({ waits: true, send: 'drained' })
    const drained = inEachLanguage(one => callers[0]!.request(`${one}.run`, slow))
    await eventually('both run', patienceMs, () => first.every(({ ran }) => ran.includes(slow.id)))
    const second = await startAll({ name: 'b' })
    expect(await keyed('before')).toEqual(['a', 'a'])
    const stopped = Promise.all(first.map(one => one.stop('SIGTERM')))
    await expect.poll(() => places('name'), soon).toEqual(everywhere(() => 'b'))
    for (const one of first) one.release()
    expect(await stopped).toEqual([0, 0])
    expect((await drained).map(({ code }) => code)).toEqual([undefined, undefined])
    expect(await places('name')).toEqual(everywhere(() => 'b'))
    await running.stop([...first, ...second, ...newer])

    await inEachLanguage(async language => {
      const [dying, other] = [second, newer].map(all => all[languages.indexOf(language)]!)
      const requests = [callers[0]!, callers.at(-1)!].flatMap(({ request }) =>
        [false, true].map(isKeyed => {
          const data = dataWith({ hangsAt: 'b' })
          return { data, answer: request(`${language}.run`, data, isKeyed ? data.id : undefined) }
        })
      )
      const runsAt = ({ ran }: Instance) => requests.map(({ data }) => ran.includes(data.id))
      await expect.poll(() => runsAt(dying!), soon).not.toContain(false)
      await dying!.stop('SIGKILL')
      const answers = await Promise.all(requests.map(({ answer }) => answer))
      const outcomes = answers.map(({ code, result }) => code ?? result.name)
      expect(outcomes).toEqual(['HANDLER_LOST', 'c', 'HANDLER_LOST', 'c'])
      await other!.stop('SIGTERM')
      expect(runsAt(other!)).toEqual([false, true, false, true])
    })
  })

  it.runIf(isLongRun)('handlers lose no request while each server restarts', async () => {
    const stage = stageOf()
    const { cluster } = stage.cluster
    const callers = await callersOf(stage, await stage.cluster.usersOf('s1', 8, 'r'))
    const instances = await Promise.all(
      ['a', 'b'].flatMap(name => languages.map(one => started(stage, one, { name })))
    )
    // An HTTP client needs a key, because its own server stops too.
    const running = traffic(callers, ({ deviceId }) => deviceId === 'http:d')
    for (const node of stage.nodeIds) {
      await cluster.stopNode(node)
      await stage.cluster.startAll()
      const linked = async () =>
        (await stage.cluster.status()).handlers?.map(one => one.linked.length)
      await expect.poll(linked, { timeout: patienceMs }).toEqual([4, 4, 4, 4])
    }
    await running.stop(instances)
  })
}

/** The row of docs/build/handlers.md#retries that needs three zones. */
export function handlerZoneTest(stageOf: () => Stage): void {
  it('handlers lose no request while each zone is drained', async () => {
    const stage = stageOf()
    const callers = await callersOf(stage, await stage.cluster.usersOf('s1', 8, 'z'))
    const instances = await Promise.all(
      ['a', 'b'].flatMap(name => languages.map(one => started(stage, one, { name })))
    )
    const linked = async () =>
      (await stage.cluster.status()).handlers?.map(one => one.linked.length)
    await expect.poll(linked, { timeout: patienceMs }).toEqual([6, 6, 6, 6])
    const places = () =>
      Promise.all(callers.map(async one => (await one.request('node.run', dataWith())).result.name))
    const before = await places()
    const running = traffic(callers)
    for (const zone of stage.nodeIds) {
      await stage.command('node', 'zone', 'drain', zone)
      expect(await places()).toEqual(before)
      await stage.command('node', 'zone', 'undrain', zone)
    }
    await running.stop(instances)
    await expect.poll(linked, { timeout: patienceMs }).toEqual([6, 6, 6, 6])
  })
}
