import { Prng } from '@ringset/base'
import type { Source } from '@ringset/operations/backup'
import { describe, expect, it } from 'vitest'
import { planReplay, type ReplayOptions } from '../../../cmd/commands/backups/replay.ts'
import type { ReplayReport } from '../../../cmd/commands/backups/replay-text.ts'
import { hangTimeoutMs } from '../../support/hang-timeout.ts'
import { erase } from '../../support/revocations/grants.ts'
import { AccessModel } from '../../support/revocations/model.ts'
import { Site } from '../../support/revocations/site.ts'
import { repetitions, testSeed } from '../../support/seed.ts'

/** Lets users and operators act, rolls the data back, and checks the result. */
type Way = (site: Site, model: AccessModel) => Promise<Site>

const busy = { grants: 0.2, ends: 0.5, reversals: 0.4 }

async function recover({ cli }: Site, ...options: string[]): Promise<ReplayReport> {
  const words = ['recover', '--yes', '--deletions', 'replay', ...options]
  return (await cli.json<{ plans: { replay: ReplayReport }[] }>(...words)).plans.at(-1)!.replay
}

/**
 * Users keep working, and undo some replayed revocations. A second run must then change nothing.
 */
async function runAgain(site: Site, model: AccessModel, source: string): Promise<Site> {
  const chosen = await model.live(site, { reversals: 0.7 })
  const plan = await recover(site, '--newer', source)
  expect([plan.revocations, plan.deletions, plan.voidsSignIns]).toEqual([{}, {}, false])
  await model.check(site, plan, { chosen })
  return site
}

/** Set s2 starts from a snapshot. */
const staleSet: Way = async (site, model) => {
  const [chosen, snapshot] = [model.now, site.snapshotSet()]
  const covered = await model.live(site, { ends: 0.8 })
  const newest = await site.rollSetBack(snapshot)
  await expect.poll(async () => (await site.test.status()).sets[1]!.state).toBe('fenced')
  const [unaffected] = await site.test.usersOf('s1', 1)
  const token = site.test.token(unaffected!)
  const plan = await recover(site, '--newer', newest)
  await model.check(site, plan, { chosen, covered, isPartial: true })
  await site.call('get-profiles', { uids: ['nobody'] }, token)
  return site
}

const ways: Record<string, Way> = {
  async 'a restore after a destructive trial'(former, model) {
    const [chosen, backup] = [model.now, await former.backUp()]
    const [trial] = await former.restore(backup, { isTrial: true, newer: [former.directory] })
    await model.live(trial, { ends: 1 })
    await trial.test.killAll()
    model.now = chosen
    await model.live(former, { ...busy, ends: 0.7 })
    const covered = await model.live(former, { reversals: 0.5 })
    await former.test.killAll()
    const [site, plan] = await former.restore(backup, {
      newer: [trial.directory, former.directory],
      whileClosed: async site => expect(await model.working(site)).toEqual([])
    })
    expect(plan).toMatchObject({ gap: null, voidsSignIns: false })
    await model.check(site, plan, { chosen, covered })
    return await runAgain(site, model, former.directory)
  },
  async 'a restore with a cut-off'(former, model) {
    const [chosen, backup] = [model.now, await former.backUp()]
    const [covered, until] = [await model.live(former, busy), Date.now()]
    const last = await model.live(former, { ends: 1, reversals: 1 })
    await former.test.killAll()
    const [site, plan] = await former.restore(backup, { newer: [former.directory], until })
    expect(plan.gap).not.toBeNull()
    await model.check(site, plan, { chosen, covered, last })
    return await runAgain(site, model, former.directory)
  },
  async 'a fork'(site, model) {
    const [common, snapshot] = [model.now, await site.snapshotAll()]
    const covered = await model.live(site, busy)
    const abandoned = await site.snapshotAll(snapshot)
    model.now = common
    const chosen = await model.live(site, { grants: 1, ends: 0.2, reversals: 0.4 })
    await model.check(site, await recover(site, '--newer', abandoned), { chosen, covered, common })
    return site
  },
  staleSet,
  async 'a restore with a later backup'(former, model) {
    const [chosen, backup] = [model.now, await former.backUp()]
    const [covered, later] = [await model.live(former, busy), await former.backUp()]
    await model.live(former, busy)
    await former.test.killAll()
    const [site, plan] = await former.restore(backup, { newer: [later] })
    expect(plan.gap).not.toBeNull()
    await model.check(site, plan, { chosen, covered })
    return site
  },
  async 'a restore of an older backup, and then of a newer one'(former, model) {
    const older = await former.backUp()
    const [chosen, backup] = [
      await model.live(former, { ...busy, grants: 1 }),
      await former.backUp()
    ]
    const covered = await model.live(former, busy)
    await former.test.killAll()
    const [first] = await former.restore(older, { newer: [former.directory] })
    await first.test.killAll()
    const [site, plan] = await former.restore(backup, {
      newer: [first.directory, former.directory]
    })
    expect(plan.gap).toBeNull()
    await model.check(site, plan, { chosen, covered })
    return site
  },
  async 'a restore after the loss of all machines'(former, model) {
    const [chosen, backup] = [model.now, await former.backUp()]
    await model.live(former, busy)
    await former.test.killAll()
    const [site, plan] = await former.restore(backup, {})
    expect(plan.gap).not.toBeNull()
    await model.check(site, plan, { chosen })
    return site
  }
}

const seed = testSeed()
const random = new Prng(seed, 'ways')
const shuffled = Object.keys(ways)
  .map(name => ({ name, rank: random.float() }))
  .sort((a, b) => a.rank - b.rank)
  .map(({ name }) => name)
/** A way checks the grants of all earlier ones in its history, so a long history is slow. */
const waysPerHistory = repetitions({ usual: 3, explore: shuffled.length })
const histories = Map.groupBy(shuffled, (_, i) => Math.floor(i / waysPerHistory))

it.each([...histories])(
  `revocations hold, and nothing else is lost: seed ${seed}, history %i`,
  async (_, names) => {
    const model = new AccessModel(seed)
    let site = await Site.start()
    for (const name of names) {
      await model.live(site, { grants: 1 })
      site = await ways[name]!(site, model).catch(cause =>
        Promise.reject(new Error(name, { cause }))
      )
    }

    const token = site.test.token('ann')
    await site.test.client('ann', { token }).connect()
    const backend = site.test.logicClient()
    await site.cli.json('user', 'sign-out', '--yes', '--all')
    await expect.poll(() => backend.lookup(['ann'])).toMatchObject([{ routes: [] }])
    await expect(site.call('get-profiles', { uids: ['nobody'] }, token)).rejects.toMatchObject({
      code: 'TOKEN_REVOKED'
    })
    await site.test.client('ann').connect()
  },
  hangTimeoutMs(900_000)
)

it('a replay destroys nothing by itself, and continues after a failure without its source', async () => {
  const former = await Site.start()
  const group = 'passed-on'
  const hecklers = Array.from({ length: 1_000 }, (_, i) => `heckler-${i}`)
  await former.api.updateRoom({ room: 'full', ban: hecklers })
  await former.api.createGroup({ group, owner: 'owner' })
  await former.api.sendMessage({ from: 'erased', to: 'reader', text: 'kept' })
  await former.cli.json('config', 'set', 'cluster.origins', '["https://ann.test"]')
  const [token, backup] = [former.test.token('reader'), await former.backUp()]
  await former.cli.json('config', 'set', 'cluster.origins', '["https://bob.test"]')
  await former.cli.json('user', 'sign-out', '--yes', '--all')
  await former.api.updateRoom({ room: 'full', unban: hecklers, ban: ['latecomer'] })
  await former.api.addGroupMembers({ group, uids: ['heir'], exact: true })
  await former.api.setGroupRole({ group, uids: ['heir'], role: 'owner' })
  await former.api.leaveGroup({ group, uid: 'owner', exact: true })
  await erase(former, 'erased')
  await former.test.killAll()

  const site = await Site.start({ backup, original: former })
  await site.test.takeOver()
  const newer = [former.directory]
  await expect(site.replay(backup, { newer })).rejects.toMatchObject({
    code: 'PLAN_UNCONFIRMED',
    facts: { remedy: expect.stringContaining('--deletions') }
  })
  await expect(site.replay(backup, { newer, deletions: 'skip' })).rejects.toThrow(
    'TOO_MANY_ROOM_BANS'
  )
  const use = (token: string) => site.call('get-profiles', { uids: ['nobody'] }, token)
  await expect(use(site.test.token('reader'))).rejects.toMatchObject({ code: 'SET_UNAVAILABLE' })
  await site.api.updateRoom({ room: 'full', unban: hecklers })
  const plan = await site.replay(backup, {})
  expect(plan).toMatchObject({
    gap: null,
    ownerless: [group],
    differences: ['cluster.origins: ["https://ann.test"] instead of ["https://bob.test"]']
  })

  expect(JSON.stringify(await site.api.getRoom({ room: 'full' }))).toContain('latecomer')
  await expect(use(token)).rejects.toMatchObject({ code: 'TOKEN_REVOKED' })
  await expect(use(site.test.token('erased'))).rejects.toMatchObject({ code: 'BANNED' })
  await recover(site, '--newer', ...newer)
  const { messages } = await site.api.listMessages({ uid: 'reader', to: 'erased' })
  expect(messages).toMatchObject([{ text: 'kept' }])

  const archived = { code: 'GROUP_ARCHIVED' }
  await expect(
    site.api.updateGroup({ group, settings: { status: 'active' } })
  ).rejects.toMatchObject(archived)
  await site.api.addGroupMembers({ group, uids: ['heir'], exact: true })
  await expect(site.api.sendMessage({ from: 'heir', group, text: 'a' })).rejects.toMatchObject(
    archived
  )
  await site.cli.json('group', 'set-owner', group, 'heir')
  await site.api.sendMessage({ from: 'heir', group, text: 'a' })
})

describe('a confirmed plan that was not completed', () => {
  /** A restored cluster that is still closed, and its former cluster, which is still running. */
  async function restoring() {
    const former = await Site.start()
    for (const from of ['first', 'second'])
      await former.api.sendMessage({ from, to: 'reader', text: 'a' })
    const backup = await former.backUp()
    await erase(former, 'first')
    const site = await Site.start({ backup, original: former })
    await site.test.takeOver()
    const ownId = (await site.test.status()).clusterId
    const confirm = async (
      sources: Source[],
      choices: Partial<ReplayOptions>,
      clusterId = ownId
    ) => {
      const options = { data: site.directory, json: true as const, ...choices }
      const replay = await planReplay({ backup, clusterId }, sources, options)
      await replay.confirm()
      return replay
    }
    return { former, site, backup, confirm }
  }
  const unconfirmed = { code: 'PLAN_UNCONFIRMED' }

  it('passes on its records to a new restore, but not its choices or its coverage', async () => {
    const { former, site, backup, confirm } = await restoring()
    await former.test.killAll()
    const choices = { deletions: 'replay', resetPasswords: 'all' } as const
    expect((await confirm([former.directory], choices, 'abandoned')).report.gap).toBeNull()
    await expect(site.replay(backup, {})).rejects.toMatchObject(unconfirmed)
    const plan = await site.replay(backup, { deletions: 'skip' })
    expect(plan.choices).toEqual({ deletions: 'skip' })
    expect(Object.values(plan.deletions)).toEqual([['first']])
    // The former cluster may have served users again after the first attempt.
    expect(plan.gap).not.toBeNull()
  })

  it('covers neither later deletions nor the later life of a running source', async () => {
    const { former, site, confirm } = await restoring()
    await confirm([former.control], { deletions: 'replay' })
    await confirm([former.control], {})
    await erase(former, 'second')
    await expect(confirm([former.control], {})).rejects.toMatchObject(unconfirmed)

    const replay = await confirm([former.control], { deletions: 'replay' })
    expect(replay.report.gap).toBeNull()
    await former.cli.json('user', 'sign-out', '--yes', '--all')
    await former.test.killAll()
    await replay.run(site.control)
    expect(replay.report).toMatchObject({ gap: {}, voidsSignIns: true })
  })
})

it('a replay spares what another history has created under the same name', async () => {
  const site = await Site.start()
  const [group, uid] = ['twin', 'namesake']
  const create = async (text: string) => {
    await site.api.createGroup({ group, owner: 'owner', members: ['member'], exact: true })
    await site.api.inviteAccount({ uid })
    return await site.api.sendMessage({ from: 'ann', to: 'bob', text })
  }
  await site.api.createGroup({ group: 'common', owner: 'owner' })
  const snapshot = await site.snapshotAll()
  await site.api.deleteGroup({ group: 'common' })
  const { msgid } = await create('abandoned')
  await site.api.recallMessage({ from: 'ann', to: 'bob', msgid })
  await site.api.removeGroupMembers({ group, uids: ['member'], exact: true })
  await site.api.dissolveGroup({ group })
  await site.api.deleteGroup({ group })
  // The chosen history never has this group, but must not give its name out again.
  const lost = { group: 'Lost', owner: 'owner' }
  await site.api.createGroup(lost)
  await site.api.deleteGroup({ group: lost.group })
  await erase(site, uid)
  const abandoned = await site.snapshotAll(snapshot)
  expect(await create('chosen')).toMatchObject({ msgid })
  await recover(site, '--newer', abandoned)
  await site.api.sendMessage({ from: 'member', group, text: 'a' })
  expect(await site.api.listMessages({ uid: 'bob', to: 'ann' })).toMatchObject({
    messages: [{ text: 'chosen' }]
  })
  expect((await site.api.getErasure({ uid })).state).toBe('none')
  for (const group of ['common', 'Lost', 'lost']) {
    const creation = site.api.createGroup({ ...lost, group })
    await expect(creation).rejects.toMatchObject({ code: 'GROUP_NAME_TAKEN' })
  }
})

it('a block holds if the set of the blocked user goes back, and nothing newer survives', async () => {
  const site = await Site.start()
  const [uid] = (await site.test.usersOf('s1', 1)) as [string]
  const [from] = (await site.test.usersOf('s2', 1)) as [string]
  const snapshot = site.snapshotSet()
  await site.api.createGroup({ group: from, owner: from, members: [uid], exact: true })
  await site.api.sendMessage({ from, group: from, text: 'the other set witnesses this' })
  await site.api.sendMessage({ from, to: uid, text: 'welcome' })
  await site.api.updateConversation({ uid, to: from, settings: { blocked: true } })
  await site.rollSetBack(snapshot)
  await expect.poll(async () => (await site.test.status()).sets[1]!.state).toBe('fenced')
  await recover(site)
  await site.api.sendMessage({ from, to: uid, text: 'unwanted' })
  const { messages } = await site.api.listMessages({ uid, to: from })
  expect(messages.map(({ text }) => text).filter(Boolean)).toEqual(['welcome'])
})

it('a restore recalls a message whose edit it lacks, and keeps one whose edit it has', async () => {
  const former = await Site.start()
  const pair = { from: 'ann', to: 'bob' }
  const kept = await former.api.sendMessage({ ...pair, text: 'first draft' })
  const lost = await former.api.sendMessage({ ...pair, text: 'first secret' })
  await former.api.editMessage({ ...pair, msgid: kept.msgid, text: 'final' })
  await former.api.editMessage({ ...pair, msgid: lost.msgid, text: 'second secret' })
  const backup = await former.backUp()
  await former.api.editMessage({ ...pair, msgid: lost.msgid, text: 'harmless' })
  await former.test.killAll()
  const [site, plan] = await former.restore(backup, { newer: [former.directory] })
  expect(Object.keys(plan.deletions)).toEqual(['edited messages'])
  const history = JSON.stringify(await site.api.listMessages({ uid: 'bob', to: 'ann' }))
  expect([history.includes('final'), history.includes('secret')]).toEqual([true, false])
})
