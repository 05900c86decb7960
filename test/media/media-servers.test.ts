import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { caller, expectMedia, fakeDevices, patience, received } from '../support/calls/callers.ts'
import { startJanus } from '../support/calls/janus.ts'
import { CommandLine } from '../support/command-line.ts'
import type { Person } from '../support/page-person.ts'
import { programPath } from '../support/programs.ts'
import { TestCluster } from '../support/test-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-janus-'))
const problems: string[] = []
let servers: Awaited<ReturnType<typeof startJanus>>[]
let test: TestCluster
let cli: CommandLine
let browser: Browser
let ann: Person
let bob: Person
let cy: Person
const running = () => cli.json<{ server?: string; uids: string[] }[]>('call', 'list')

beforeAll(async () => {
  servers = await Promise.all(['j1', 'j2'].map(id => startJanus(folder, id)))
  const phone = {
    trunk: '127.0.0.1:5070',
    user: 'office',
    allowedPrefixes: ['+49'],
    users: ['ann']
  }
  test = await TestCluster.startSmall({
    calls: { mediaServers: servers.map(one => one.config), phone }
  })
  cli = new CommandLine(test.directory, test.directory)
  browser = await launchBrowser(...fakeDevices)
  const entry = (await test.status()).entries[0]!.url
  ann = await caller(browser, entry, 'ann', problems)
  bob = await caller(browser, entry, 'bob', problems, true)
  cy = await caller(browser, entry, 'cy', problems)
})
afterEach(() => expect(problems).toEqual([]))
afterAll(async () => {
  await browser?.close()
  await test?.close()
  for (const server of servers) server.kill()
  rmSync(folder, { recursive: true })
})

async function confer(group: string): Promise<void> {
  await test
    .logicClient()
    .group(group, { uid: 'ann' })
    .create({ members: ['bob', 'cy'] })
  for (const person of [ann, bob, cy]) await person.go(`group/${group}`)
  await ann.choose('Video call')
  for (const person of [bob, cy]) await person.choose(/^Join \(/, 'Camera')
  await Promise.all([ann, bob, cy].map(person => expectMedia(person, 2)))
}

/** The removed page learns nothing, and closes nothing. */
async function removeCy(group: string): Promise<void> {
  await cy.page.route('**/calls/*', route => route.abort())
  await test.logicClient().group(group).remove(['cy'])
  await expect.poll(() => ann.page.locator('.call-grid li').count(), patience).toBe(2)
  await expectMedia(ann, 1)
  const packets = async () => (await received(cy)).reduce((sum, one) => sum + one.packets, 0)
  const before = await packets()
  await expectMedia(bob, 1)
  expect(await packets()).toBeLessThanOrEqual(before)
  await cy.page.unrouteAll()
  await cy.choose('Close')
  for (const person of [ann, bob]) await person.choose('Leave')
  await ann.sees(/Call ended · \d:\d\d/)
}

it('a room has a stream from a page, and one from ffmpeg', async () => {
  for (const person of [ann, bob, cy]) await person.go('room/stage')
  await ann.choose('Go live')
  for (const person of [bob, cy]) await person.choose('Watch')
  await Promise.all([bob, cy].map(person => expectMedia(person, 1)))
  await cy.write('Hello from the audience')
  await cy.picture('stream')
  const input = '-re -f lavfi -i testsrc=size=160x120:rate=5 -re -f lavfi -i sine'.split(' ')
  programPath('ffmpeg')
  const publish = (room: string) => ['call', 'stream', room, '--as', 'dan', '--', ...input]
  expect((await cli.run(...publish('stage'))).stderr).toContain('CALL_FULL')
  for (const person of [bob, cy, ann]) await person.choose('Leave')

  await cy.go('room/cinema')
  const stream = cli.run(...publish('cinema'))
  await cy.choose('Watch')
  await expectMedia(cy, 1)
  await cli.json('call', 'end', 'room/cinema')
  expect((await stream).stderr).toContain('the stream has ended: stopped')
  await cy.choose('Close')
})

it('an allowed user calls an allowed telephone, and hears its echo', async () => {
  const words = '-sn uas -rtp_echo -i 127.0.0.1 -mi 127.0.0.1 -p 5070 -m 1 -nostdin'.split(' ')
  const trunk = once(spawn(programPath('sipp'), words, { stdio: 'ignore', cwd: folder }), 'exit')
  const dial = async (number: string) => {
    await ann.choose('Call a telephone')
    await ann.page.getByLabel(/^Phone number/).fill(number)
    await ann.choose('Call')
  }
  await ann.go('ann')
  await dial('+1 900 5550100')
  await ann.page.getByText('You are not allowed to make this call.').waitFor()
  await dial('+49 30 123456')
  await expectMedia(ann, 1, false)
  await ann.picture('phone')
  await ann.choose('Hang up')
  // It has seen one whole call, with its BYE.
  expect(await trunk).toEqual([0, null])
  await ann.sees('Voice call · +4930123456')
})

it('three people confer, continue on another server, and a removed one gets no more media', async () => {
  await confer('team')
  await ann.page.locator('[data-speaks=true]').first().waitFor()
  for (const person of [ann, bob]) await person.picture('conference')
  expect(await ann.violations()).toEqual([])
  const [call] = await running()
  servers.find(({ config }) => config.id === call!.server)!.kill()
  await expect.poll(async () => (await running())[0]!.server, patience).not.toBe(call!.server)
  await Promise.all([ann, bob, cy].map(person => expectMedia(person, 2)))
  await removeCy('team')
})

it('without a media server, they connect directly', async () => {
  for (const server of servers) server.kill()
  // The entry point remembers for a moment that a server works.
  const client = test.client('dan', { entry: (await test.status()).entries[0]!.url })
  const body = { place: 'room/probe', leg: 'a'.repeat(12), hasVideo: true }
  await expect
    .poll(() => client.request('POST', 'calls/start', { body }).catch(error => error.code), {
      ...patience,
      interval: 1_000
    })
    .toBe('MEDIA_FAILED')
  await confer('club')
  await removeCy('club')
})
