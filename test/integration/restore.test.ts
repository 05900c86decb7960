import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { createBackup, planTakeover, verifyBackup } from '@ringset/operations/backup'
import { freePorts } from '@ringset/operations/launch'
import { p2pSession } from '@ringset/protocol'
import { ownersOf } from '@ringset/routing-table'
import { expect, it, onTestFinished } from 'vitest'
import { restoreBackup } from '../../src/operations/backup/restore-backup.ts'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { launchBrowser } from '../support/browser.ts'
import { post } from '../support/entry-harness.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-restore-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Stops a cluster, and starts the restored one at the same addresses. */
async function replace(original: TestCluster, backupDirectory: string): Promise<TestCluster> {
  await original.killAll()
  const { configFile } = dataFolder(original.directory)
  const dataDirectory = temporaryFolder()
  const secretsDirectory = original.directory
  await restoreBackup({ backupDirectory, configFile, dataDirectory, secretsDirectory })
  const restored = await TestCluster.startIn(dataDirectory, configFile)
  onTestFinished(() => restored.close())
  return await restored.open({ backup: backupDirectory, former: original.directory })
}

it('a backup during slot moves has every acknowledged message for all members', async () => {
  const config = await layoutConfig({ layout: 'three-machines' })
  const original = await TestCluster.start({ ...config, entry: {} })
  onTestFinished(() => original.close())
  const users = Array.from({ length: 12 }, (_, i) => `user-${i}`)
  const peerOf = (i: number): string => users[(i + 1) % users.length]!
  const acked = users.map(() => 0)
  const logic = original.logicClient()
  await logic.group('team').create({ members: users })
  let isOver = false
  const traffic = users.map(async (uid, i) => {
    while (!isOver) {
      await logic.append({ uid, group: 'team', body: 'old' })
      acked[i] = (await logic.append({ uid, to: peerOf(i), body: 'old' })).msgid
    }
  })
  await eventually('all have written', 30_000, async () => acked.every(Boolean) || undefined)
  const { control } = original.cluster
  const owners = ownersOf((await original.newestTable()).runs)
  const routes = await Promise.all(
    users.map(uid => control.any(client => client.calls.route({ uid })))
  )
  const empty = owners.flatMap((owner, slot) => (owner === 's1' ? [slot] : [])).slice(0, 40)
  const slots = [...new Set([...routes.map(({ slot }) => slot), ...empty])]
  await control.node((await original.status()).arbiter.leader!).calls.moveSlots({ slots, to: 's3' })
  const before = [...acked]
  const backup = temporaryFolder()
  await createBackup(control, backup).finally(() => {
    isOver = true
  })
  await Promise.all(traffic)
  expect((await verifyBackup(backup)).table.moves).not.toEqual([])

  const restored = await replace(original, backup)
  await eventually('the moves are complete', 60_000, async () => {
    return (await restored.newestTable()).moves.length === 0 || undefined
  })
  const writer = restored.logicClient()
  await Promise.all(users.map((uid, i) => writer.append({ uid, to: peerOf(i), body: 'new' })))
  await writer.append({ uid: users[0]!, group: 'team', body: 'new' })
  const receptions = users.map(async uid => {
    const texts = new Map<string, string[]>()
    const client = restored.client(uid)
    client.on('message', ({ session, text }) => {
      texts.set(session, [...(texts.get(session) ?? []), text])
    })
    await client.connect()
    await eventually(`${uid} has all new messages`, 30_000, async () => {
      return [...texts.values()].filter(list => list.includes('new')).length === 3 || undefined
    })
    return texts
  })
  const received = await Promise.all(receptions)
  for (const [i, uid] of users.entries()) {
    const session = p2pSession(uid, peerOf(i))
    const texts = received[i]!.get(session)!
    expect(texts.filter(text => text === 'old').length).toBeGreaterThanOrEqual(before[i]!)
    expect(received[(i + 1) % users.length]!.get(session)).toEqual(texts)
    expect(received[i]!.get('group/team')).toEqual(received[0]!.get('group/team'))
  }
  expect(received[0]!.get('group/team')!.length).toBeGreaterThan(before.reduce((a, b) => a + b))
})

it('a sign-in counts in another cluster only if it precedes the backup', async () => {
  const layout = async () => {
    const [config, [httpPort]] = await Promise.all([
      layoutConfig({ layout: 'single' }),
      freePorts(1)
    ])
    config.nodes[0]!.roles.push({ role: 'entry', id: 'e1', httpPort: httpPort! })
    const call = async (path: string, body: object, token = '') =>
      (
        await post(`http://127.0.0.1:${httpPort}/v1/${path}`, body, {
          authorization: `Bearer ${token}`
        })
      ).body
    return { config: { ...config, entry: { signIn: 'demo' } } as const, call }
  }
  const [first, second] = [await layout(), await layout()]
  const original = await TestCluster.start(first.config)
  onTestFinished(() => original.close())
  const [backupDirectory, dataDirectory] = [temporaryFolder(), temporaryFolder()]
  const signIn = ({ call }: typeof first) => call('login', { user: 'ann' })
  const earlier = signIn(first)
  await earlier
  await createBackup(original.cluster.control, backupDirectory)
  const configFile = join(temporaryFolder(), 'trial.yaml')
  writeFileSync(configFile, JSON.stringify(second.config))
  const secretsDirectory = original.directory
  await restoreBackup({ backupDirectory, configFile, dataDirectory, secretsDirectory })
  const trial = await TestCluster.startIn(dataDirectory, configFile)
  onTestFinished(() => trial.close())
  await trial.open({ backup: backupDirectory, former: original.cluster.control })

  const codesOf = async (signedIn: ReturnType<typeof signIn>, { call }: typeof first) => {
    const { token, renewal } = await signedIn
    const answers = [
      await call('get-profiles', { uids: ['nobody'] }, token),
      await call('token', { renewal })
    ]
    return answers.map(({ code }) => code)
  }
  expect(await codesOf(earlier, second)).toEqual([undefined, undefined])
  expect(await codesOf(signIn(second), second)).toEqual([undefined, undefined])
  expect(await codesOf(signIn(second), first)).toEqual(['TOKEN_EXPIRED', 'TOKEN_EXPIRED'])
  const { token } = await trial.cluster.control.api.issueToken({ uid: 'ann' })
  await expect(original.client('ann', { token }).connect()).rejects.toMatchObject({
    code: 'TOKEN_EXPIRED'
  })
  await trial.client('ann', { token }).connect()

  // The clusters share no store, so the original does not notice the takeover.
  await (await planTakeover(trial.cluster.control)).run()
  expect(await codesOf(earlier, second)).toEqual(['SET_UNAVAILABLE', 'SET_UNAVAILABLE'])
  await trial.open({ backup: backupDirectory, former: original.cluster.control })
  expect(await codesOf(earlier, second)).toEqual([undefined, undefined])
  expect(await codesOf(signIn(second), second)).toEqual([undefined, undefined])
  expect(await codesOf(signIn(first), second)).toEqual(['TOKEN_EXPIRED', 'TOKEN_EXPIRED'])
  const late = await original.cluster.control.api.issueToken({ uid: 'ann' })
  await expect(trial.client('ann', { token: late.token }).connect()).rejects.toMatchObject({
    code: 'TOKEN_EXPIRED'
  })
  await trial.client('ann', { token: original.token('ann') }).connect()

  // A device of the abandoned history must still learn of a revocation.
  const { renewal } = await signIn(first)
  await trial.cluster.control.api.signOutUser({ uid: 'ann' })
  expect((await second.call('token', { renewal })).code).toBe('TOKEN_REVOKED')
})

it('an open chat page continues in the restored cluster without a reload', async () => {
  const [config, ports] = await Promise.all([layoutConfig({ layout: 'single' }), freePorts(2)])
  const { roles } = config.nodes[0]!
  Object.assign(roles.find(({ role }) => role === 'transfer')!, { wsPort: ports[0] })
  roles.push({ role: 'entry', id: 'e1', httpPort: ports[1]! })
  const original = await TestCluster.start({ ...config, entry: { signIn: 'demo' } })
  onTestFinished(() => original.close())
  const browser = await launchBrowser()
  onTestFinished(() => browser.close())
  const say = (cluster: TestCluster, uid: string, body: string) =>
    cluster.logicClient().append({ uid, to: 'bob', body })
  await say(original, 'ann', 'kept')

  const page = await browser.newPage()
  await page.goto((await original.status()).entries[0]!.url)
  await page.getByLabel('Name').fill('bob')
  await page.getByRole('button', { name: 'Sign in' }).click()
  const list = page.getByRole('navigation', { name: 'Conversations' })
  await list.getByRole('link', { name: /ann/ }).waitFor()
  const backup = temporaryFolder()
  await createBackup(original.cluster.control, backup)
  await Promise.all([say(original, 'ann', 'lost'), say(original, 'carl', 'also lost')])
  await list.getByRole('link', { name: /carl/ }).waitFor()
  await list.getByRole('link', { name: /ann/ }).click()
  const shows = (texts: string[]) =>
    expect
      .poll(() => page.locator('.bubble').allInnerTexts(), { timeout: 30_000 })
      .toEqual(texts.map(text => expect.stringContaining(text)))
  await shows(['kept', 'lost'])

  const restored = await replace(original, backup)
  await shows(['kept'])
  await say(restored, 'ann', 'new')
  await shows(['kept', 'new'])
  await page.getByText('Messages may be missing here').waitFor()
  expect(await list.getByRole('link', { name: /carl/ }).count()).toBe(0)

  await say(restored, 'dora', 'first')
  await list.getByRole('link', { name: /dora/ }).click()
  await shows(['first'])
  expect(await page.locator('.separator.break').textContent()).toMatch(/^If this conversation/)
})
