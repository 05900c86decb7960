import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { Prng } from '@ringset/core/base/prng.ts'
import { replacedName } from '@ringset/operations/backup/access/replaced-folders.ts'
import { expect, it } from 'vitest'
import { erase } from '../../support/revocations/grants.ts'
import { AccessModel, type Plan } from '../../support/revocations/model.ts'
import { Site } from '../../support/revocations/site.ts'
import { isLongRun, sample } from '../../support/sample.ts'

/** Lets users and operators act, takes the data back in time, and opens it. */
type Way = (site: Site, model: AccessModel) => Promise<Site>

const open = (site: Site, ...options: string[]) => site.cli.json<Plan>('open', '--yes', ...options)

async function restore(original: Site, backup: string, model: AccessModel): Promise<Site> {
  const site = await Site.start({ backup, original })
  await site.cli.json('takeover', '--yes')
  expect(await model.working(site)).toEqual([])
  return site
}

const restores: Record<string, Way> = {
  async 'with the folders of the former cluster'(former, model) {
    const groups = ['passed-on', 'left']
    for (const group of groups) await former.api.createGroup({ group, owner: 'owner' })
    const hecklers = Array.from({ length: 1_000 }, (_, i) => `heckler-${i}`)
    await former.api.updateRoom({ room: 'full', ban: hecklers })
    const [restored, backup] = [model.phase, await former.backUp()]
    await former.api.updateRoom({ room: 'full', unban: hecklers, ban: ['latecomer'] })
    for (const group of groups) {
      await former.api.addGroupMembers({ group, uids: ['heir'] })
      await former.api.setGroupRole({ group, uids: ['heir'], role: 'owner' })
    }
    await former.api.leaveGroup({ group: 'left', uid: 'owner' })
    const covered = await model.live(former, 0.2, 0.8)
    await former.test.killAll()
    const site = await restore(former, backup, model)
    const plan = await open(site, '--newer', former.test.directory, '--skip-refused')
    expect(plan).toMatchObject({
      refused: ['roomBan of full (TOO_MANY_ROOM_BANS)'],
      gap: null,
      voidsSignIns: false
    })
    expect(plan.valid).toHaveProperty('former owners of groups', [
      'owner of passed-on (later: heir)'
    ])
    expect(Object.values(plan.endings)).toContainEqual(['left (later owner: heir)'])
    const retry = await site.cli.json<Plan>('open', '--again', '--newer', former.test.directory)
    expect(retry.needLinks).toEqual(expect.arrayContaining(plan.needLinks))
    expect(plan.auditEntries).toBeGreaterThan(0)
    await model.check(site, plan, { restored, covered })
    return site
  },
  async 'with a later backup'(former, model) {
    const [restored, backup] = [model.phase, await former.backUp()]
    const [covered, later] = [await model.live(former, 0.2, 0.4), await former.backUp()]
    await model.live(former, 0.2, 0.5)
    await former.test.killAll()
    const site = await restore(former, backup, model)
    // An abandoned attempt has the latest clock, and none of the revocations.
    const attempt = await Site.start({ backup, original: former })
    await attempt.test.killAll()
    const first = await open(site, '--newer', attempt.test.directory)
    expect(first.gap).not.toBeNull()
    const plan = await open(site, '--again', '--newer', later, attempt.test.directory)
    await model.check(
      site,
      { ...plan, endings: { ...plan.endings, first: Object.values(first.endings).flat() } },
      { restored, covered }
    )
    return site
  },
  async 'after the restore of an older backup'(former, model) {
    const [uid, group] = ['namesake', 'inherited']
    await former.api.createGroup({ group, owner: uid })
    const older = await former.backUp()
    // Changes within five seconds count as a part of that backup.
    const forkedMs = Date.now() + 5_000
    await expect.poll(Date.now).toBeGreaterThan(forkedMs)
    await former.api.addGroupMembers({ group, uids: ['heir'] })
    await erase(former, uid)
    await former.api.unbanUser({ uid, exact: true })
    await former.api.inviteAccount({ uid })
    const [restored, backup] = [await model.live(former, 1, 0), await former.backUp()]
    const covered = await model.live(former, 0, 0.7)
    await former.test.killAll()
    const first = await restore(former, older, model)
    await open(first, '--newer', former.test.directory)
    await first.test.killAll()
    const site = await restore(former, backup, model)
    expect((await site.cli.json<Plan>('open', '--newer', first.test.directory)).gap).not.toBeNull()
    const plan = await open(site, '--newer', first.test.directory, former.test.directory)
    expect(plan.gap).toBeNull()
    expect(Object.values(plan.endings).flat()).not.toContain(uid)
    expect((await site.api.getGroup({ group })).owner).toBe('heir')
    await model.check(site, plan, { restored, covered })
    return site
  },
  async 'from the backup of a cluster that was still closed'(former, model) {
    const [restored, backup] = [model.phase, await former.backUp()]
    const covered = await model.live(former, 0.2, 0.7)
    await former.test.killAll()
    const replacedAtMs = Date.now()
    const closed = await restore(former, backup, model)
    const second = await closed.backUp()
    await closed.test.killAll()
    const site = await restore(closed, second, model)
    // `deploy restore` leaves such copies, and `open` must find them.
    symlinkSync(former.test.directory, join(site.test.directory, replacedName(replacedAtMs)))
    symlinkSync(closed.test.directory, join(site.test.directory, replacedName(Date.now())))
    await model.check(site, await open(site), { restored, covered })
    return site
  },
  async 'after the loss of all machines'(former, model) {
    const [restored, backup] = [model.phase, await former.backUp()]
    await model.live(former, 0.2, 0.7)
    await former.test.killAll()
    const site = await restore(former, backup, model)
    await model.check(site, await open(site), { restored, covered: restored })
    return site
  },
  async 'without what an intruder has done'(former, model) {
    const [restored, backup] = [model.phase, await former.backUp()]
    const [covered, until] = [await model.live(former, 0.2, 0.5), new Date().toISOString()]
    await model.live(former, 0.2, 0.5)
    await former.api.banUser({ uid: 'victim', exact: true })
    await former.test.killAll()
    const site = await restore(former, backup, model)
    const plan = await open(site, '--newer', former.test.directory, '--until', until)
    await model.check(site, plan, { restored, covered })
    await site.call('profiles', { uids: [] }, site.test.token('victim'))
    return site
  },
  async 'after a trial beside the former cluster'(former, model) {
    const [restored, backup] = [model.phase, await former.backUp()]
    let covered = await model.live(former, 0.2, 0.4)
    const site = await Site.start({ backup, original: former })
    expect(await model.working(site)).toEqual([])
    await model.check(site, await open(site, '--newer', former.test.directory), {
      restored,
      covered
    })
    covered = await model.live(former, 0.2, 0.6)
    await site.cli.json('takeover', '--yes')
    expect(await model.working(site)).toEqual([])
    await model.check(site, await open(site, '--newer', former.test.directory), {
      restored,
      covered
    })
    await former.test.killAll()
    return site
  }
}

/** Set s2 goes back in time, and this command makes its slots serve again. */
const recovery =
  (...command: string[]): Way =>
  async (site, model) => {
    const [restored, snapshot] = [model.phase, site.snapshotSet()]
    const covered = await model.live(site, 0.2, 0.8)
    const newest = await site.rollSetBack(snapshot)
    await expect.poll(async () => (await site.test.status()).sets[1]!.state).toBe('fenced')
    const [unaffected] = await site.test.usersOf('s1', 1)
    const token = site.test.token(unaffected!)
    await site.cli.json(...command, '--accept-loss')
    expect(await model.working(site, true)).toEqual([])
    await site.call('profiles', { uids: [] }, token)
    await model.check(site, await open(site, '--newer', newest), { restored, covered })
    await site.call('profiles', { uids: [] }, token)
    return site
  }

it.runIf(isLongRun)('a tenant that was isolated after the backup stays isolated', async () => {
  const former = await Site.start()
  const backup = await former.backUp()
  const addTenant = ({ cli }: Site) =>
    cli.json('tenant', 'add', 'late', '--prefix', 'late-', '--yes')
  await addTenant(former)
  await former.cli.json('config', 'set', 'cluster.isolateTenants', 'true', '--yes')
  await former.api.createGroup({ group: 'late-team', owner: 'late-ann' })
  await former.test.killAll()
  const site = await restore(former, backup, new AccessModel(1))
  await expect(open(site, '--newer', former.test.directory)).rejects.toThrow('tenant add late')
  await addTenant(site)
  await open(site, '--newer', former.test.directory)
  const outsider = site.test.client('eve')
  await outsider.connect()
  await expect(outsider.send({ to: 'late-ann' }, 'hi')).rejects.toMatchObject({
    code: 'OUTSIDE_TENANT'
  })
})

it.runIf(isLongRun)('a block holds if only the set of the blocked user goes back', async () => {
  const site = await Site.start()
  const [uid] = (await site.test.usersOf('s1', 1)) as [string]
  const [from] = (await site.test.usersOf('s2', 1)) as [string]
  const snapshot = site.snapshotSet()
  await site.api.createGroup({ group: from, owner: from, members: [uid] })
  await site.api.sendMessage({ from, group: from, text: 'the other set witnesses this' })
  await site.api.sendMessage({ from, to: uid, text: 'welcome' })
  await site.api.updateConversation({ uid, to: from, settings: { blocked: true } })
  const newest = await site.rollSetBack(snapshot)
  await expect.poll(async () => (await site.test.status()).sets[1]!.state).toBe('fenced')
  await site.cli.json('resume', '--accept-loss')
  await open(site, '--newer', newest)
  await site.api.sendMessage({ from, to: uid, text: 'unwanted' })
  const { messages } = await site.api.listMessages({ uid, to: from })
  expect(messages.map(({ text }) => text).filter(Boolean)).toEqual(['welcome'])
})

it.runIf(isLongRun)(
  'revocations are repeated after all nodes have gone back',
  async () => {
    const model = new AccessModel(1)
    const former = await Site.start()
    const backup = await former.backUp()
    await former.test.killAll()
    // What was granted after an earlier restore must be compared too.
    const site = await restore(former, backup, model)
    await open(site, '--newer', former.test.directory)
    const [restored, snapshot] = [await model.live(site, 1, 0), await site.snapshotAll()]
    const covered = await model.live(site, 0.2, 0.8)
    const newest = await site.snapshotAll(snapshot)
    await model.check(site, await open(site, '--again', '--newer', newest), { restored, covered })
  },
  300_000
)

it.each(sample([1, 2, 3], 1))(
  'an access that was ended stays ended: seed %i',
  async seed => {
    const random = new Prng(seed, 'ways')
    const all = [...Object.values(restores), recovery('resume')]
    const shuffled = all.map(way => ({ way, rank: random.float() })).sort((a, b) => a.rank - b.rank)
    const ways = isLongRun ? shuffled.map(({ way }) => way) : all.slice(0, 1)
    const model = new AccessModel(seed)
    let site = await Site.start()
    // The recovery is last, because it leaves only one set.
    for (const way of [...ways, recovery('set', 'recover', 's2')]) {
      await model.live(site, 1, 0)
      site = await way(site, model)
    }

    const token = site.test.token('ann')
    const client = site.test.client('ann', { token })
    await client.connect()
    const backend = site.test.logicClient()
    await site.cli.json('user', 'sign-out', '--all')
    await expect.poll(() => backend.lookup(['ann'])).toMatchObject([{ routes: [] }])
    await expect(site.call('profiles', { uids: [] }, token)).rejects.toMatchObject({
      code: 'TOKEN_REVOKED'
    })
    await site.test.client('ann').connect()
  },
  900_000
)
