import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { callChecks } from '../../src/features/calls/tools/call-checks.ts'
import { createTurnSecret, turnFields, turnFiles } from '../../src/operations/deploy/coturn.ts'
import { caller, expectMedia, patience, received } from '../support/calls/callers.ts'
import { browserAtHome } from '../support/calls/home-network.ts'
import { CommandLine } from '../support/command-line.ts'
import type { Person } from '../support/page-person.ts'
import { programPath } from '../support/programs.ts'
import { TestCluster } from '../support/test-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-turn-'))
const problems: string[] = []
let homes: Awaited<ReturnType<typeof browserAtHome>>[]
let coturn: ChildProcess
let test: TestCluster
let ann: Person
let bob: Person
/** Another device of Bob, in the network of Ann. */
let laptop: Person

beforeAll(async () => {
  const url = 'https://203.0.113.1'
  const file = join(folder, 'turnserver.conf')
  createTurnSecret(folder)
  writeFileSync(file, turnFiles(folder, url, 'a')['turn/turnserver.conf'].replace('/tmp', folder))
  coturn = spawn(programPath('coturn'), ['-c', file], { stdio: 'ignore' })
  test = await TestCluster.startOnThree({
    calls: { turn: { ...turnFields(url), secretFile: join(folder, 'secrets/turn') } }
  })
  homes = await Promise.all([1, 2].map(number => browserAtHome(folder, number)))
  const entry = (await test.status()).entries[0]!.url
  ann = await caller(homes[0]!.browser, entry, 'ann', problems)
  bob = await caller(homes[1]!.browser, entry, 'bob', problems, true)
  laptop = await caller(homes[0]!.browser, entry, 'bob', problems)
  await ann.go('bob')
})
afterEach(() => expect(problems).toEqual([]))
afterAll(async () => {
  for (const { browser } of homes) await browser.close()
  await test?.close()
  rmSync(folder, { recursive: true })
})

const ringing = ({ page }: Person) => page.getByRole('region', { name: /^Incoming call/ })
const expectBoth = (other: Person, hasVideo = true) =>
  Promise.all([ann, other].map(person => expectMedia(person, 1, hasVideo)))

/** Its node also has gateways, and may have the only entry point. */
async function crashLeader(): Promise<void> {
  const home = await test.homeOf('ann', 'bob')
  await test.leader(home, await test.killLeader(home))
  await test.startAll()
}

it('they talk through TURN while leaders are killed and a network changes', async () => {
  expect(await callChecks(test.cluster.control)).toMatchObject([{ level: 'ok' }, { level: 'ok' }])
  await ann.choose('Video call')
  for (const device of [bob, laptop]) await ringing(device).waitFor()
  await bob.picture('ringing')
  expect(await laptop.violations()).toEqual([])
  await crashLeader()
  expect([await received(ann), await received(bob)]).toEqual([[], []])
  await bob.choose('Answer with video')
  await ringing(laptop).waitFor({ state: 'detached' })
  await expectBoth(bob)
  expect(await received(ann)).toMatchObject([{ isRelayed: true }])
  await Promise.all([crashLeader(), expectBoth(bob)])
  await bob.choose('Mute microphone')
  await ann.page.getByText('· muted').waitFor()
  await ann.choose('Devices')
  // The second fake camera measures depth.
  await ann.page.getByRole('combobox', { name: 'Camera' }).selectOption({ index: 2 })
  await ann.page.getByRole('combobox', { name: 'Microphone' }).selectOption({ index: 1 })
  for (const person of [ann, bob]) await person.picture('call')
  await bob.choose('Mute microphone')

  const session = () =>
    ann.page.evaluate('/ice-ufrag:.*/.exec(connections[0].remoteDescription.sdp)[0]')
  const before = await session()
  homes[1]!.takeAddress(3)
  await expect.poll(session, patience).not.toBe(before)
  await expectBoth(bob)
  const operator = await homes[0]!.browser.newPage()
  const { links } = await new CommandLine(test.directory, test.directory).json<{ links: string[] }>(
    'console'
  )
  await operator.goto(links[0]!)
  await operator.getByRole('link', { name: 'Calls' }).click()
  await operator.getByRole('row', { name: /Direct call.*ann.*bob/ }).waitFor()
  await operator.close()
  await bob.choose('Hang up')
  await ann.sees(/Call ended · \d:\d\d/)
  await ann.page.locator('.call').waitFor({ state: 'detached' })
})

it('a user without a microphone listens, and speaks when there is one', async () => {
  await ann.page.evaluate(`globalThis.withMicrophone = navigator.mediaDevices.getUserMedia
    navigator.mediaDevices.getUserMedia = async () => { throw new DOMException('', 'NotFoundError') }; 0`)
  await ann.choose('Voice call')
  await bob.choose('Answer')
  await ann.page.getByText('You can only listen').waitFor()
  await expectMedia(ann, 1, false)
  await ann.picture('listening')
  await bob.page.getByText('· muted').waitFor()
  await ann.page.evaluate('navigator.mediaDevices.getUserMedia = withMicrophone; 0')
  await ann.choose('Mute microphone')
  await expectMedia(bob, 1, false)
  await ann.choose('Hang up')
})

it('in one network they need no server, crossing calls become one, and a screen is shared', async () => {
  coturn.kill('SIGKILL')
  await laptop.go('ann')
  await Promise.all(
    [ann, laptop].map(person =>
      person.page.getByRole('button', { name: 'Voice call' }).dispatchEvent('click')
    )
  )
  await expectBoth(laptop, false)
  await ann.choose('Share screen')
  await laptop.page.locator('[data-video=screen]').waitFor()
  await expectMedia(laptop, 1)
  await ann.choose('Hang up')
  await laptop.page.locator('.call').waitFor({ state: 'detached' })
})

it('a call rings after a reload and above a dialog, and ends with its page', async () => {
  const entry = (await test.status()).entries[0]!.url
  const cy = await caller(homes[0]!.browser, entry, 'cy', problems, true)
  await ann.go('cy')
  await ann.choose('Voice call')
  await ann.page.locator('.call[data-state=ringing]').waitFor()
  await ann.write('Please answer')
  await cy.page.getByText('Please answer').first().waitFor()
  await cy.page.reload()
  await cy.choose('Decline')
  await ann.choose('Close')
  const reader = test.client('cy')
  await reader.connect()
  const listed = async () => (await reader.conversations()).items.find(item => item.peer === 'ann')!
  reader.markRead({ to: 'ann' }, (await listed()).latest!.msgid)
  await reader.flushReads()

  await cy.choose('Settings')
  await ann.choose('Voice call')
  await ringing(cy).waitFor()
  await cy.picture('ringing-above-dialog')
  await cy.choose('Answer', 'Close')
  await cy.page.locator('.call[data-state=connected]').waitFor()
  await cy.picture('voice-call')
  await cy.choose('Devices')
  const [chosen] = await cy.page
    .getByRole('combobox', { name: 'Camera' })
    .selectOption({ index: 2 })
  await cy.go('room/lobby')
  await cy.choose('Mute microphone')
  await ann.page.getByText('· muted').waitFor()
  expect(await cy.page.locator('[data-video=camera]').count()).toBe(0)
  await cy.choose('Camera')
  const shown = `document.querySelector('[data-own=true] video').srcObject.getVideoTracks()[0]`
  await expect.poll(() => cy.page.evaluate(`${shown}?.getSettings().deviceId`)).toBe(chosen)
  await ann.choose('Hang up')
  await expect.poll(async () => (await listed()).latest!.text).toMatch(/^Call ended/)
  await expect.poll(async () => (await listed()).unread).toBe(0)

  await ann.choose('Voice call')
  await cy.choose('Answer')
  await cy.page.locator('.call[data-state=connected]').waitFor()
  await cy.page.close()
  // After a timeout, the panel would stay and name the problem.
  await ann.page.locator('.call').waitFor({ state: 'detached' })
  await ann.go('bob')
})

it('a call that cannot connect says why', async () => {
  await ann.choose('Voice call')
  await bob.choose('Answer')
  await ann.page.locator('.call[data-state=connecting]').waitFor()
  await ann.page.evaluate(
    '{ const now = performance.now.bind(performance); performance.now = () => now() + 30_000 }; 0'
  )
  for (const { page } of [ann, bob])
    await page.getByText('The TURN server cannot be reached').waitFor()
  await ann.sees('The call could not connect')
  await bob.picture('failed')
  expect(await callChecks(test.cluster.control)).toMatchObject([
    { level: 'fail' },
    { level: 'fail' }
  ])
})
