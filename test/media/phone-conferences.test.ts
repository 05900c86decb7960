import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { callChecks } from '../../src/features/calls/tools/call-checks.ts'
import { benchmark } from '../support/benchmark.ts'
import { startJanus } from '../support/calls/janus.ts'
import { startBaresip, startKamailio, trunkAccount } from '../support/calls/sip-peers.ts'
import { startTrunk, tones } from '../support/calls/telephones.ts'
import { CommandLine } from '../support/command-line.ts'
import { TestCluster } from '../support/test-cluster.ts'

type Roles = ClusterConfigInput['nodes'][number]['roles']
type Telephone = Awaited<ReturnType<typeof trunk.telephone>>

const folder = mkdtempSync(join(tmpdir(), 'ringset-dial-out-'))
const trunk = startTrunk(folder, 5074)
const invite = 'INVITE 90;refresher=uas'
const sessionTimeoutSeconds = 25
const untilLimit = { timeout: 70_000, interval: 100 }
const users = ['two', 'three', 'busy', 'away', 'brief', 'erased', 'crash', 'acme-1']
let janus: Awaited<ReturnType<typeof startJanus>>
/** This server has no session timeout, so it must not be assigned a conference. */
let unfit: typeof janus
let test: TestCluster
let cli: CommandLine
let apiUrl: string
let key: string

afterAll(() => {
  trunk.close()
  rmSync(folder, { recursive: true })
})

/** The node `n1` has the routers, and the first list of services. Each other list is a node. */
function withCluster(services: ('api' | 'entry')[][], ofPhone = {}): void {
  beforeAll(async () => {
    const own = mkdtempSync(join(folder, 'janus-'))
    janus = await startJanus(own, 'fit', sessionTimeoutSeconds)
    unfit = await startJanus(own, 'unfit', 0)
    const ports = await freePorts(7)
    const port = () => ports.pop()!
    const core: Roles = [
      { role: 'arbiter', replica: 1 },
      { role: 'router', set: 's1', replica: 1 },
      { role: 'transfer', id: 't1', set: 's1', tcpPort: port() },
      { role: 'logic', id: 'l1', set: 's1' }
    ]
    const nodes = services.map((names, i) => {
      const roles: Roles = names.map(role => ({ role, id: `${role}1`, httpPort: port() }))
      for (const role of roles)
        if (role.role === 'api') apiUrl = `http://127.0.0.1:${role.httpPort}`
      const all = i === 0 ? [...core, ...roles] : roles
      return { id: `n${i + 1}`, peerPort: port(), controlPort: port(), roles: all }
    })
    const phone = { trunk: '127.0.0.1:5074', user: 'office', allowedPrefixes: ['+49'], users }
    test = await TestCluster.start({
      cluster: {
        name: 'dial',
        isolateTenants: false,
        slotCount: 16,
        tenants: [{ id: 'acme', prefix: 'acme-', slots: 1 }]
      },
      sets: [{ id: 's1' }],
      nodes,
      events: { keepMs: 600_000 },
      calls: { mediaServers: [janus.config, unfit.config], phone: { ...phone, ...ofPhone } }
    })
    cli = new CommandLine(test.directory, test.directory)
    key = (
      await cli.json<{ key: string }>('app', 'key', 'create', 'dialer', '--scope', 'calls:dial')
    ).key
  })
  afterAll(async () => {
    await test?.close()
    janus?.kill()
    unfit?.kill()
  })
}

async function dial(uid: string, legs: Pick<Telephone, 'number'>[], fields = {}, headers = {}) {
  const answer = await fetch(`${apiUrl}/v1/dial-conference`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${key}`,
      'content-type': 'application/json',
      'idempotency-key': randomUUID(),
      ...headers
    },
    body: JSON.stringify({ uid, numbers: legs.map(({ number }) => number), ...fields })
  })
  return Object(await answer.json())
}

const answering = (count: number) =>
  Promise.all(tones.slice(0, count).map(tone => trunk.telephone('answers', tone)))

async function expectTalk(legs: Pick<Telephone, 'hears'>[]): Promise<void> {
  const own = tones.slice(0, legs.length)
  await expect
    .poll(() => legs.map(leg => leg.hears()))
    .toEqual(own.map(tone => own.filter(other => other !== tone)))
}

const expectHungUp = (legs: Telephone[]) =>
  expect
    .poll(() => legs.map(leg => leg.requests()), untilLimit)
    .toEqual(legs.map(() => [invite, 'BYE']))

/** Waits for the last event of a call. Each is its type, the index of its leg, and a reason. */
async function eventsOf(id: string, legs: Pick<Telephone, 'number'>[]): Promise<string[]> {
  const read = async () => {
    const { stdout } = await cli.run('app', 'events', 'list', '--from', 'oldest', '--json')
    const events = stdout
      .trim()
      .split('\n')
      .map(line => JSON.parse(line))
    return events.flatMap(({ type, data: { call } }) => {
      const leg = legs.findIndex(({ number }) => number === call?.number)
      const reason = call?.reason === 'failed' ? `failed ${call.sipStatus}` : call?.reason
      return call?.id === id ? `${type}${leg < 0 ? '' : ` ${leg}`} ${reason ?? ''}`.trim() : []
    })
  }
  const last = async () => (await read()).at(-1)
  await expect.poll(last, { ...untilLimit, interval: 1_000 }).toMatch(/^call\.ended/)
  return await read()
}

describe('in one process', () => {
  withCluster([['api', 'entry']])

  it('two telephones hear each other, are listed and ended, and a retry does not dial', async () => {
    const legs = await answering(2)
    const retry = () => dial('two', legs, {}, { 'idempotency-key': 'once' })
    const dialed = await retry()
    const { id, place } = dialed
    await expectTalk(legs)
    expect((await dial('two', legs)).code).toBe('LINE_BUSY')
    expect(await cli.json('chat', 'call', 'list')).toMatchObject([
      { id, place, kind: 'phone', state: 'active', uids: ['two'] }
    ])
    await cli.json('chat', 'call', 'end', place)
    await expectHungUp(legs)
    expect((await eventsOf(id, legs)).toSorted()).toEqual([
      'call.answered',
      'call.ended stopped',
      'call.leg.answered 0',
      'call.leg.answered 1',
      'call.leg.ended 0 stopped',
      'call.leg.ended 1 stopped',
      'call.started'
    ])
    // A node's log also contains its audit entries.
    const audit = test.logs(['n1'], 1e6)
    expect(audit).toContain(`Dial ${legs.map(leg => `+491…${leg.number.slice(-2)}`).join(', ')}`)
    for (const { number } of legs) expect(audit).not.toContain(number)
    // The node forgets the responses that it has given.
    await test.killAll()
    await test.startAll()
    expect(await retry()).toEqual(dialed)
    expect(await cli.json('chat', 'call', 'list')).toEqual([])
  })

  it('three hear each other, although a fourth is busy and a fifth does not answer', async () => {
    const legs = await answering(3)
    const all = [...legs, await trunk.telephone('busy'), await trunk.telephone('away')]
    const { id, place } = await dial('three', all, { ringSeconds: 5 })
    await expect.poll(all[4]!.requests).toEqual([invite, 'CANCEL'])
    await expectTalk(legs)
    expect(await test.cluster.control.api.endCall({ place, id })).toEqual({ changed: true })
    await expectHungUp(legs)
    expect(await eventsOf(id, all)).toEqual(
      expect.arrayContaining(['call.leg.ended 3 busy', 'call.leg.ended 4 missed'])
    )
  })

  it.each([
    ['busy', 'busy'],
    ['away', 'missed'],
    ['brief', 'completed']
  ] as const)('a call of two ends if one side is %s', async (behaviour, reason) => {
    const legs = [await trunk.telephone('answers'), await trunk.telephone(behaviour)]
    const { id } = await dial(behaviour, legs, { ringSeconds: 5 })
    expect((await eventsOf(id, legs)).slice(-3)).toEqual([
      `call.leg.ended 1 ${reason}`,
      'call.leg.ended 0 stopped',
      `call.ended ${reason}`
    ])
    await expectHungUp(legs.slice(0, 1))
  })

  it('the scope, the tenant, the prefixes and the limits apply', async () => {
    const legs = await answering(2)
    const keyWith = async (name: string, ...options: string[]) => {
      const created = await cli.json('app', 'key', 'create', name, '--scope', ...options)
      return { authorization: `Bearer ${created.key}` }
    }
    const ofTenant = await keyWith('acme', 'calls:dial', '--tenant', 'acme')
    const refused = [
      dial('two', legs, {}, await keyWith('usual', 'all')),
      dial('two', legs, {}, ofTenant),
      dial('acme-2', legs, {}, ofTenant),
      dial('two', [legs[0]!, { number: '+19005550100' }]),
      dial('two', legs, { maxDurationSeconds: 7_201 }),
      dial('two', legs, { maxDurationSeconds: 76 })
    ]
    expect((await Promise.all(refused)).map(({ code }) => code)).toEqual([
      'SCOPE_MISSING',
      'OUTSIDE_TENANT',
      'CALL_NOT_ALLOWED',
      'CALL_NOT_ALLOWED',
      'BAD_REQUEST',
      'BAD_REQUEST'
    ])
    const { place } = await dial('acme-1', legs, {}, ofTenant)
    await expectTalk(legs)
    await test.cluster.control.api.endCall({ place })
    await expectHungUp(legs)
    expect(await callChecks(test.cluster.control)).toMatchObject([
      { level: 'ok' },
      { level: 'ok' },
      { level: 'fail' }
    ])
  })

  it('the erasure of the user hangs up, and leaves no number in the notes', async () => {
    const legs = await answering(2)
    const { id, place } = await dial('erased', legs)
    await expectTalk(legs)
    const texts = async () => {
      const { messages } = await test.logicClient().history('erased', { session: place }, 1, 99)
      return messages.map(({ text }) => text).join()
    }
    expect(await texts()).toContain(legs[0]!.number)
    await test.cluster.control.api.eraseUser({ uid: 'erased', exact: true })
    await expectHungUp(legs)
    expect((await eventsOf(id, legs)).at(-1)).toBe('call.ended stopped')
    await expect.poll(texts).not.toContain('+49')
  })

  it('Janus hangs up before the limit after a late crash of all nodes', async () => {
    const legs = await answering(2)
    const { id, limitAtMs } = await dial('crash', legs, { ringSeconds: 5, maxDurationSeconds: 45 })
    await expectTalk(legs)
    // A session that was used at this time would last until 10 s after the limit.
    await expect.poll(Date.now, untilLimit).toBeGreaterThan(limitAtMs - 15_000)
    await test.killAll()
    expect(legs.map(leg => leg.requests())).toEqual([[invite], [invite]])
    await expectHungUp(legs)
    benchmark('duration of the call in ms', 45_000 + Date.now() - limitAtMs, 45_000)
    await test.startAll()
    expect((await eventsOf(id, legs)).at(-1)).toBe('call.ended stopped')
  })

  it('after a crash of Janus the call is lost, and the trunk gets no BYE', async () => {
    const legs = await answering(2)
    const { id } = await dial('two', legs)
    await expectTalk(legs)
    janus.kill()
    expect((await eventsOf(id, legs)).slice(-3)).toEqual([
      'call.leg.ended 0 lost',
      'call.leg.ended 1 lost',
      'call.ended lost'
    ])
    expect(legs.map(leg => leg.requests())).toEqual([[invite], [invite]])
  })
})

describe('with Kamailio as the trunk and baresip as the telephones', () => {
  const passwordFile = join(folder, 'password')
  const setPassword = (text: string) => writeFileSync(passwordFile, text, { mode: 0o600 })
  const account = { trunk: trunkAccount.host, passwordFile, deniedPrefixes: ['+49900'] }
  let count = 0
  const telephones = (length: number) =>
    Promise.all(
      tones.slice(0, length).map(tone => startBaresip(folder, `+49301234${++count}`, tone))
    )
  beforeAll(() => {
    setPassword(trunkAccount.password)
    return startKamailio(folder)
  })

  describe.each(['pcma', 'pcmu'])('and the codec %s', codec => {
    withCluster([['api']], { ...account, codec })

    it('each telephone rings once, hears the others, and is hung up', async () => {
      const legs = await telephones(3)
      const { id } = await dial('three', legs)
      await expectTalk(legs)
      for (const { trace } of legs) {
        expect(trace()).toContain('Session-Expires: 120')
        expect(trace().match(/Call established/g)).toHaveLength(1)
      }
      legs[2]!.hangUp()
      await expectTalk(legs.slice(0, 2))
      legs[1]!.hangUp()
      expect((await eventsOf(id, legs)).at(-1)).toBe('call.ended completed')
      await expect.poll(legs[0]!.trace).toContain('BYE sip:')
    })
  })

  describe('a refusal', () => {
    withCluster([['api']], account)

    it.each([402, 403, 488, 503, 407])(
      'with status %i is in the event, the log and doctor',
      async status => {
        if (status === 407) setPassword('another password')
        const legs = [1, 2].map(i => ({ number: `+490${status}123${i}` }))
        const { id } = await dial('two', legs)
        const events = await eventsOf(id, legs)
        expect(events.at(-1)).toBe(`call.ended failed ${status}`)
        expect(events.join()).toMatch(new RegExp(`call.leg.ended . failed ${status}`))
        expect(test.logs(['n1'], 1e6)).toContain(`"sipStatus":${status}`)
        expect(JSON.stringify(await callChecks(test.cluster.control))).toContain(`status ${status}`)
      }
    )

    it('of a denied number comes before the trunk', async () => {
      const legs = [{ number: '+4930123456' }, { number: '+49900123456' }]
      expect((await dial('two', legs)).code).toBe('CALL_NOT_ALLOWED')
    })
  })
})

describe('without an entry point', () => {
  withCluster([['api']])

  it('a restarted API server takes the call over, and ends it at the limit', async () => {
    await expectTakeover(async () => {
      await test.killAll()
      await test.startAll()
    })
  })
})

describe('with a node for the API', () => {
  withCluster([['entry'], ['api']])

  it('the entry point takes the call over, and ends it at the limit', async () => {
    await expectTakeover(() => test.cluster.killNode('n2'))
  })
})

/** Without a takeover, Janus would hang up more than 20 s before the limit. */
async function expectTakeover(crash: () => Promise<unknown>): Promise<void> {
  const legs = await answering(2)
  const { id, limitAtMs } = await dial('crash', legs, { ringSeconds: 5, maxDurationSeconds: 60 })
  await expectTalk(legs)
  const states = async () => (await test.cluster.control.api.listCalls({})).calls
  await expect.poll(states).toMatchObject([{ state: 'active' }])
  await crash()
  await expectHungUp(legs)
  benchmark('duration of the call in ms', 60_000 + Date.now() - limitAtMs, 60_000)
  expect(limitAtMs - Date.now()).toBeLessThan(8_000)
  expect((await eventsOf(id, legs)).at(-1)).toBe('call.ended stopped')
}
