import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { CallUpdate } from '@ringset/protocol/features'
import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { caller, expectMedia, fakeDevices, patience, received } from '../support/calls/callers.ts'
import { startJanus } from '../support/calls/janus.ts'
import { startBaresip, startKamailio } from '../support/calls/sip-peers.ts'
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
const running = () => cli.json<{ server?: string; uids: string[] }[]>('chat', 'call', 'list')

beforeAll(async () => {
  servers = await Promise.all(['j1', 'j2'].map(id => startJanus(folder, id)))
  const phone = {
    trunk: '127.0.0.1:5070',
    user: 'office',
    passwordFile: join(folder, 'sip'),
    allowedPrefixes: ['+49'],
    users: ['ann']
  }
  writeFileSync(phone.passwordFile, 'the password of the trunk')
  test = await TestCluster.startSmall({
    calls: { mediaServers: servers.map(server => server.config), streamers: ['*'], phone }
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
  for (const person of [ann, bob]) {
    for (const tile of await person.page.locator('.call-grid li').all()) {
      const { width, height } = (await tile.boundingBox())!
      expect(width).toBeGreaterThan(height)
    }
    expect(await person.layoutFaults()).toEqual([])
  }
}

/** The removed user's page is not notified, and does not close its connections. */
async function removeCy(group: string): Promise<void> {
  await cy.page.route('**/calls/*', route => route.abort())
  await test.logicClient().group(group).remove(['cy'])
  await expect.poll(() => ann.page.locator('.call-grid li').count(), patience).toBe(2)
  await expectMedia(ann, 1)
  const packets = async () =>
    (await received(cy)).reduce((sum, received) => sum + received.packets, 0)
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
  await ann.choose('Go live', 'Start')
  for (const person of [bob, cy]) await person.choose('Watch')
  await Promise.all([bob, cy].map(person => expectMedia(person, 1)))
  await cy.write('Hello from the audience')
  await cy.picture('stream')
  const input = '-re -f lavfi -i testsrc=size=160x120:rate=5 -re -f lavfi -i sine'.split(' ')
  programPath('ffmpeg')
  const publish = (room: string) => ['chat', 'call', 'stream', room, '--as', 'dan', '--', ...input]
  expect((await cli.run(...publish('stage'))).stderr).toContain('CALL_FULL')
  for (const person of [bob, cy, ann]) await person.choose('Leave')

  await cy.go('room/cinema')
  const stream = cli.run(...publish('cinema'))
  await cy.choose('Watch')
  await expectMedia(cy, 1)
  await cli.json('chat', 'call', 'end', 'room/cinema')
  expect((await stream).stderr).toContain('the stream has ended: stopped')
  await cy.choose('Close')
})

it('a hostile publisher can neither leak ports nor send many tracks', async () => {
  const client = test.client('eve', { entry: (await test.status()).entries[0]!.url })
  const begin = async (room: string, hasEncoder: boolean) => {
    const device = { place: `room/${room}`, leg: 'e'.repeat(12), generation: 1 }
    const post = (name: string, fields: object) =>
      client.request<CallUpdate>('POST', `calls/${name}`, { body: { ...device, ...fields } })
    const { id } = (await post('start', { hasVideo: true, hasEncoder })).call
    return (name: string, fields = {}) =>
      post(name, { id, ...fields }).catch(error => error.message)
  }
  for (let i = 0; i < 10; i++) {
    const post = await begin(`leak${i}`, true)
    await Promise.all([...[1, 2, 3].map(() => post('media', { action: 'ingest' })), post('leave')])
  }
  await expect
    .poll(() => `${execFileSync('ss', ['--udp', '--all', '--processes'])}`)
    .not.toContain('janus')
  const post = await begin('tracks', false)
  expect(await post('media', { action: 'publish', sdp: 'm=audio\n'.repeat(3) })).toMatch(
    /at most two/
  )
  await post('leave')
})

it('an allowed user calls an allowed telephone, and hears its echo', async () => {
  const words = '-rtp_echo -i 127.0.0.1 -mi 127.0.0.1 -p 5070 -m 1 -nostdin'.split(' ')
  words.push('-sf', fileURLToPath(new URL('../support/calls/trunk.xml', import.meta.url)))
  const trunk = once(spawn(programPath('sipp'), words, { stdio: 'ignore', cwd: folder }), 'exit')
  const dial = async (number: string) => {
    await ann.choose('Call a phone number')
    await ann.page.getByLabel(/^Phone number/).fill(number)
    await ann.choose('Call')
  }
  await ann.go('ann')
  await dial('+1 900 5550100')
  await ann.page.getByText('You are not allowed to make this call.').waitFor()
  await dial('+49 30 123456')
  await expectMedia(ann, 1, false)
  await ann.picture('phone')
  await ann.page.evaluate(
    'connections.at(-1).getSenders()[0].dtmf.ontonechange = ({ tone }) => { globalThis.tone ||= tone }; 0'
  )
  await ann.choose('5')
  await expect.poll(() => ann.page.evaluate('globalThis.tone')).toBe('5')
  await ann.choose('Hang up')
  // It has seen one whole call, with its BYE.
  expect(await trunk).toEqual([0, null])
  await ann.sees('Voice call · +4930123456')
})

it('a browser and baresip hear each other through Kamailio', async () => {
  onTestFinished(startKamailio(folder))
  const telephone = await startBaresip(folder, '+4930654321', 440)
  await ann.go('ann')
  await ann.choose('Call a phone number')
  await ann.page.getByLabel(/^Phone number/).fill(telephone.number)
  await ann.choose('Call')
  await expectMedia(ann, 1, false)
  await expect.poll(telephone.peakLevel, patience).toBeGreaterThan(1_000)
  await ann.choose('Hang up')
  await expect.poll(telephone.trace).toContain('BYE sip:')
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

it('without a media server, a running conference and a new one connect directly', async () => {
  await confer('club')
  for (const server of servers) server.kill()
  await expect.poll(async () => (await running())[0]!.server, patience).toBeUndefined()
  await Promise.all([ann, bob, cy].map(person => expectMedia(person, 2)))
  await removeCy('club')
  await confer('choir')
})
