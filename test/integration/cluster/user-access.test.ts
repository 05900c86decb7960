import type { BasicClient } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { benchmark } from '../../support/benchmark.ts'
import { CommandLine } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { TestCluster } from '../../support/test-cluster.ts'

describe('access control by an operator', () => {
  let cluster: TestCluster
  let ringset: CommandLine
  let ann: string
  let bob: BasicClient

  beforeAll(async () => {
    cluster = await TestCluster.startOnThree()
    ringset = new CommandLine(cluster.directory, cluster.directory)
    const [first, second] = await cluster.usersOf('s1', 2)
    ann = first!
    bob = cluster.client(second!)
    await bob.connect()
  })
  afterAll(async () => {
    ringset?.close()
    await cluster?.close()
  })

  const stateOf = (client: BasicClient): Promise<string> =>
    new Promise(resolve => {
      client.on('state', ({ state, error }) => {
        if (state === 'closed') resolve(`${error?.code}`)
      })
    })
  const refusal = (): Promise<string> => {
    const connected = cluster.client(ann).connect()
    return connected.then(
      () => 'none',
      ({ code }) => code
    )
  }

  it('disconnects all devices, which may reconnect', async () => {
    const devices = [cluster.client(ann, { class: 'web' }), cluster.client(ann, { class: 'bot' })]
    await Promise.all(devices.map(device => device.connect()))
    const ended = devices.map(stateOf)
    expect(await ringset.json('user', 'kick', ann)).toEqual({
      uid: ann,
      change: 'kick',
      changed: true,
      connections: 2
    })
    expect(await Promise.all(ended)).toEqual(['KICKED', 'KICKED'])
    expect(await refusal()).toBe('none')
  })

  it('lists devices, and a new phone replaces the old one, which learns of it', async () => {
    const phone = (deviceId: string): BasicClient =>
      cluster.client(ann, { class: 'mobile', deviceId })
    const old = phone('old phone')
    const fresh = phone('new phone')
    await old.connect()
    const ended = stateOf(old)
    await fresh.connect()
    expect(await ended).toBe('DEVICE_REPLACED')
    expect(old.status.replacedBy).toEqual({ deviceId: 'new phone', class: 'mobile' })
    const { devices } = await ringset.json('user', 'devices', ann)
    const phones = (devices as { class: string }[]).filter(one => one.class === 'mobile')
    expect(phones).toMatchObject([{ deviceId: 'new phone' }])
    const { stdout } = await ringset.run('user', 'devices', ann)
    expect(stdout).toMatch(/^device +class +connected since +gateway +set\n/)
    expect(stdout).toMatch(/\nnew phone +mobile +20\S+Z +s1-t\d +s1\n/)
    await fresh.close()
  })

  it('bans a user with a valid token, even after an election and a slot move', async () => {
    const device = cluster.client(ann, { class: 'web' })
    await device.connect()
    const ended = stateOf(device)
    const { stdout } = await ringset.run('user', 'ban', ann)
    const bannedMs = performance.now()
    expect(stdout).toMatch(/ is banned: \d connections? closed\n$/)
    expect(await ended).toBe('BANNED')
    benchmark('ms until a ban takes effect', performance.now() - bannedMs, 1_000)
    expect(await refusal()).toBe('BANNED')
    await bob.send({ to: ann }, 'for later')

    const killed = await cluster.killLeader('s1')
    await cluster.leader('s1', killed)
    expect(await refusal()).toBe('BANNED')
    await cluster.startAll()

    const { slot } = await cluster.cluster.control.any(({ calls }) => calls.route({ uid: ann }))
    await ringset.json('set', 'slot', 'move', `${slot}`, 's2')
    expect(await ringset.json('user', 'show', ann)).toMatchObject({
      set: 's2',
      banned: true,
      online: []
    })
    expect(await refusal()).toBe('BANNED')

    const logic = cluster.logicClient()
    expect(await logic.ban(ann)).toBe(false)
    expect(await ringset.json('user', 'unban', ann)).toMatchObject({ changed: true })
    const received: string[] = []
    const back = cluster.client(ann, { class: 'web' })
    back.on('message', ({ text }) => {
      received.push(text)
    })
    await back.connect()
    await eventually('what was written meanwhile', 10_000, () => received.includes('for later'))
    expect(await logic.kick(ann)).toBe(1)
    expect((await ringset.run('user', 'sign-out', ann)).stdout).toContain(' is signed out: 0 conn')
    expect((await ringset.json('user', 'show', ann)).signedOutAt).toMatch(/^20/)
  })
})
