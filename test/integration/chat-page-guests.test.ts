import { readFileSync } from 'node:fs'
import type { Browser } from '@ringset/tools/playwright.ts'
import { TOTP } from 'otpauth'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser, openSettings } from '../support/browser.ts'
import { MailServer } from '../support/company-servers.ts'
import { post } from '../support/entry-harness.ts'
import { fillTeam, teamDirectory } from '../support/lived-in-team.ts'
import { type Person, visit } from '../support/page-person.ts'
import { isLongRun } from '../support/sample.ts'
import { startTeamCluster, teamPassword } from '../support/team.ts'
import { submit } from '../support/team-story.ts'
import { oneNode, type TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let url: string
let browser: Browser
/** An administrator. */
let ann: Person
/** A guest with a phone. */
let kim: Person
const problems: string[] = []
const mail = Object.assign(new MailServer(), { greeting: '[127.0.0.1]' })

const api = () => cluster.cluster.control.api
const header = ({ page }: Person) => page.locator('main header')

/** A long run also examines the view at the other width. */
async function inspect(person: Person, name: string): Promise<void> {
  const own = person.page.viewportSize()!
  const other = own.width === 390 ? { width: 1280, height: 800 } : { width: 390, height: 760 }
  for (const size of isLongRun ? [other, own] : [own]) {
    await person.page.setViewportSize(size)
    problems.push(...(await person.violations()).map(text => `${name} ${size.width}: ${text}`))
    await person.picture(`guests-${name}`)
  }
}

async function accept(link: string, isPhone: boolean): Promise<Person> {
  const person = await visit(browser, link, problems, { serviceWorkers: 'block', isPhone })
  const fields = person.page.locator('input[type=password]')
  await fields.first().waitFor()
  await person.page
    .getByText(`${isPhone ? 'Ann Lee invited you' : 'You are invited'} to join Northwind`)
    .waitFor()
  await person.picture('invitation')
  for (const field of await fields.all()) await field.fill(teamPassword)
  await person.page.keyboard.press('Enter')
  await person.page.locator('.messenger').waitFor()
  return person
}

beforeAll(async () => {
  await mail.start()
  const starting = startTeamCluster(oneNode, {
    directory: teamDirectory,
    mail: { url: mail.url, from: 'Chat <chat@example.com>' }
  })
  ;[browser, { test: cluster, url }] = await Promise.all([launchBrowser(), starting])
  const { code } = await api().inviteAccount({ uid: 'ann', name: 'Ann Lee', role: 'administrator' })
  await fillTeam(cluster)
  const settings = { joining: 'open' }
  await api().createGroup({ group: 'customer-platform', owner: 'ann', settings })
  await api().createGroup({ group: 'platform', owner: 'bob', settings })
  ann = await accept(`${url}/#invitation=${code}`, false)
  await ann.listed(/^legal/).waitFor()
  await ann.sees('Welcome to Northwind')
  await ann.picture('home')
})
afterAll(() => Promise.all([browser?.close(), cluster?.close(), mail.close()]))
afterEach(() => expect(problems.splice(0)).toEqual([]))

it('the return key opens the open group with the exact name', async () => {
  await ann.page.keyboard.press('Control+k')
  await ann.page.keyboard.type('Platform')
  await ann.page.keyboard.press('Enter')
  await ann.page.getByRole('main', { name: 'Group platform' }).waitFor()
})

it('a closed group has a lock in the list and the header, which follows its setting', async () => {
  await ann.listed(/^legal Private group/).click()
  await header(ann).getByRole('img', { name: 'Private group' }).waitFor()
  expect(await ann.listed(/Private group/).count()).toBe(1)
  await api().updateGroup({ group: 'finance', settings: { joining: 'closed' } })
  await ann.listed(/^finance Private group/).waitFor()
})

it('an administrator invites a guest by mail, who sees only that group', async () => {
  await ann.choose('Team menu')
  await ann.choose('Guests')
  await ann.dialog.getByLabel('Email address or username').fill('kim@studio.example')
  await ann.dialog.getByLabel('Your name').or(ann.dialog.getByLabel('Full name')).fill('Kim Park')
  await ann.dialog.getByLabel(/^legal/).check()
  await ann.dialog.getByText('Guests can read all past messages and files in legal.').waitFor()
  await ann.dialog.getByLabel('Last day').fill(`${new Date().getFullYear() + 1}-03-31`)
  await ann.choose('Invite guest')
  await ann.dialog.getByText('Email sent.').waitFor()
  const letters = mail.mails()
  expect(letters).toEqual([expect.stringMatching(/^To: kim@studio.example$/m)])
  const [link] = /http\S+#invitation=\S+/.exec(letters[0]!)!
  await ann.dialog.getByText(/invited · until Mar 31.*legal/).scrollIntoViewIfNeeded()
  await inspect(ann, 'dialog')
  await ann.page.keyboard.press('Escape')

  kim = await accept(link, true)
  await header(kim).getByText('Has guests').waitFor()
  await kim.page.evaluate("location.hash = '#/'")
  await kim.listed(/^legal Private group Has guests/).waitFor()
  expect(await kim.page.locator('.conversation-item').count()).toBe(1)
  await inspect(kim, 'own-list')
  await kim.page.getByLabel('Search people and groups').fill('Car')
  await kim.listed(/^Carla/).waitFor()
  await kim.page.keyboard.press('Escape')
  await ann.write('Welcome, Kim. The draft of the contract is due on Friday.')
  await kim.listed(/^legal/).click()
  await kim.write('Thank you. I will send it on Thursday.')
  await kim.page.locator('main').getByText('Ann Lee').first().waitFor()
  await inspect(kim, 'own-group')
})

it('the members see which people are guests, and which groups have some', async () => {
  await ann.listed(/^legal Private group Has guests/).waitFor()
  await header(ann).getByText('Has guests').waitFor()
  await ann.page.locator('main .user-name', { hasText: /Kim Park\s+Guest/ }).waitFor()
  expect(await ann.listed(/Has guests/).count()).toBe(1)
  await inspect(ann, 'group')
  await kim.page.route('**/v1/find-groups-with-guests', route => route.abort())
  await kim.page.reload()
  await header(kim).getByText('Has guests').waitFor()
})

it('an expiry closes the open page of a guest, and an extension lets the guest back in', async () => {
  const address = 'kim@studio.example'
  const { uid, untilMs } = (await guestNamed(address))!
  // A slow machine may need longer than the first periods to deliver the request.
  for (let leftMs = 200; ; leftMs *= 2) {
    const change = api().updateGuest({ uid, untilMs: Date.now() + leftMs })
    if ((await change.catch(error => error.code)) !== 'USAGE') break
  }
  await kim.sees('Your guest access has expired. Ask the person who invited you')
  expect(await kim.page.content()).not.toContain('draft of the contract')
  await kim.page.reload()
  const signIn = () => submit(kim, 'Sign in', { Username: address, Password: teamPassword })
  await signIn()
  await kim.sees('Your guest access has expired.')
  expect(await kim.page.getByLabel('Username').inputValue()).toBe(address)
  await api().updateGuest({ uid, untilMs })
  await signIn()
  await kim.sees('draft of the contract')
})

it('an administrator gives a guest a further group, and then makes the guest a member', async () => {
  await ann.choose('Team menu')
  await ann.choose('Guests', 'Change access: Kim Park')
  await ann.dialog.getByLabel('design', { exact: true }).check()
  await ann.choose('Save')
  await ann.dialog.getByText(/until Mar 31.*legal.*design/).waitFor()
  await ann.choose('Make member: Kim Park', 'Make member')
  await ann.page.getByText('No guests yet.').waitFor()
  await ann.page.keyboard.press('Escape')
  await ann
    .listed(/Has guests/)
    .first()
    .waitFor({ state: 'detached' })
})

it('a member who becomes a guest loses the other groups, also on an open page', async () => {
  await kim.page.reload()
  await kim.sees('draft of the contract')
  await ann.choose('Team menu', 'Guests', 'Convert a member')
  await ann.dialog.getByLabel('People').fill('@kim.guest')
  await ann.dialog.getByLabel('design', { exact: true }).check()
  await inspect(ann, 'demote')
  await ann.choose('Convert to guest')
  await ann.dialog.getByText(/^No expiry · design$/).waitFor()
  await kim.page.locator('.obstacle').waitFor()
  await expect.poll(() => kim.page.getByText('draft of the contract').count()).toBe(0)
  await kim.picture('guests-demoted')
  await kim.page.evaluate("location.hash = '#/'")
  await kim.page.locator('footer .guest-label').waitFor()
  expect(await kim.listed(/^legal/).count()).toBe(0)
  const { uid } = (await guestNamed('kim@studio.example'))!
  await api().promoteGuest({ uid })
  await api().addGroupMembers({ group: 'legal', uids: [uid] })
  await kim.listed(/^legal/).waitFor()
  await kim.page.locator('footer .guest-label').waitFor({ state: 'detached' })
})

const guestNamed = async (name: string) =>
  (await api().listGuests({})).guests.find(({ uid, userName }) => (userName ?? uid) === name)
const linkOf = (label: string) => ann.dialog.getByLabel(label, { exact: true }).inputValue()
const isValid = async (link: string) =>
  (await post(`${url}/v1/invitation`, { code: link.split('=')[1] })).status === 200

it('an untouched date keeps an expiry from another time zone, and a group can be unticked', async () => {
  const untilMs = Date.now() + 10 * 86_400_000 + 12_345
  await api().inviteGuest({ uid: 'lou', groups: ['legal', 'design'], untilMs })
  // The menu opens before the page knows that Ann is an administrator.
  let release = (): void => {}
  const opened = new Promise<void>(resolve => {
    release = resolve
  })
  await ann.page.route('**/v1/profile', route => opened.then(() => route.continue()))
  await ann.page.reload()
  await ann.choose('Team menu')
  release()
  await ann.choose('Guests', 'Change access: lou')
  await ann.dialog.getByLabel(/^legal/).uncheck()
  await ann.choose('Save')
  await expect.poll(() => guestNamed('lou')).toMatchObject({ untilMs, groups: ['design'] })
  await api().inviteGuest({ uid: 'max', groups: ['design'], untilMs })
  expect(await api().inviteGuest({ uid: 'max', groups: ['design'] })).toHaveProperty('code')
  expect(await guestNamed('max')).toMatchObject({ untilMs })
})

it('the links of guests stay, until their invitation is revoked', async () => {
  for (const name of ['gia', 'gus']) {
    await ann.dialog.getByLabel('Email address or username').fill(name)
    await ann.dialog.getByLabel(/^legal/).check()
    await ann.choose('Invite guest')
    await ann.dialog.getByLabel(`Revoke: ${name}`).waitFor()
  }
  const link = await linkOf('gia')
  expect(await isValid(link)).toBe(true)
  await ann.choose('Revoke: gia', 'Revoke invitation')
  await ann.page.getByLabel('Revoke: gia').waitFor({ state: 'detached' })
  expect(await isValid(link)).toBe(false)
  expect((await api().listGroupMembers({ group: 'legal', uids: ['gia'] })).members).toEqual([])
  await ann.page.keyboard.press('Escape')
})

it('pending invitations are listed, keep their links, and can be issued again', async () => {
  await ann.choose('Team menu', 'Invite people')
  const people = ann.dialog.getByLabel('Email addresses or usernames')
  await people.fill('una, gus')
  await ann.choose('Invite')
  await ann.dialog.getByText('This person is a guest.').waitFor()
  expect(await people.inputValue()).toBe('gus\n')
  await ann.dialog.getByLabel('New link: una').waitFor()
  await inspect(ann, 'invitations')
  const first = await linkOf('una')
  await ann.page.keyboard.press('Escape')
  await ann.choose('Team menu', 'Invite people')
  expect(await linkOf('una')).toBe(first)
  await ann.choose('New link: una')
  await expect.poll(() => linkOf('una')).not.toBe(first)
  const second = await linkOf('una')
  expect([await isValid(first), await isValid(second)]).toEqual([false, true])
  expect(await ann.dialog.getByLabel('New link: gus').count()).toBe(0)
  await ann.choose('Revoke: una', 'Revoke invitation')
  await ann.page.getByLabel('New link: una').waitFor({ state: 'detached' })
  expect(await isValid(second)).toBe(false)
  await expect(api().revokeInvitation({ uid: 'ann' })).rejects.toMatchObject({
    code: 'ACCOUNT_EXISTS'
  })
  await ann.page.keyboard.press('Escape')
})

it('a mail that cannot be sent leaves a link to share', async () => {
  await mail.kill()
  await ann.choose('Team menu', 'Invite people')
  await submit(ann, 'Invite', { 'Email addresses or usernames': 'val@example.com' })
  await ann.dialog.getByText('The email could not be sent. Share this link instead.').waitFor()
  expect(await isValid(await linkOf('val@example.com'))).toBe(true)
  await ann.page.keyboard.press('Escape')
})

it('the back button closes only the top layer, and passes over a closed one', async () => {
  const dialogs = () => ann.page.locator('dialog').count()
  const back = () => ann.page.evaluate('history.back()')
  await ann.listed(/^finance/).click()
  await ann.listed(/^legal/).click()
  await ann.choose('Team menu', 'Guests', 'Change access: lou')
  await expect.poll(dialogs).toBe(2)
  await back()
  await expect.poll(dialogs).toBe(1)
  await back()
  await expect.poll(dialogs).toBe(0)
  await ann.choose('Team menu')
  await ann.page.keyboard.press('Escape')
  await expect.poll(dialogs).toBe(0)
  expect(await ann.page.getByRole('main', { name: 'Group legal' }).count()).toBe(1)
  await back()
  await ann.page.getByRole('main', { name: 'Group finance' }).waitFor()
})

it('an owner is told that a group with only a guest left will be dissolved', async () => {
  await api().createGroup({ group: 'pitch', owner: 'ann' })
  await api().updateGuest({ uid: 'lou', groups: ['pitch'] })
  await ann.listed(/^pitch/).click()
  await ann.choose('Members and settings', 'Leave group')
  await ann.dialog.getByText('The group will be dissolved for everyone').waitFor()
  await ann.choose('Leave')
  await ann.sees('You left, and the group was dissolved')
  await ann.sees('This group was dissolved.')
})

it('a member downloads the same data as the operator exports', async () => {
  await openSettings(ann.page, 'Privacy')
  const download = ann.page.waitForEvent('download')
  await ann.choose('Download my data')
  const data = JSON.parse(readFileSync(await (await download).path(), 'utf8'))
  expect(data).toMatchObject({ format: 'ringset-user-export', user: { uid: 'ann' } })
  expect(JSON.stringify(data.messages)).toContain('I will send it on Thursday')
})

it('a reserved handle is refused as such', async () => {
  await ann.choose('Profile')
  await ann.dialog.locator('[name=handle]').fill('HERE')
  await ann.choose('Save')
  await ann.dialog.getByText('This handle is reserved').waitFor()
})

it('removing the last second factor names the consequence, and can be cancelled', async () => {
  await ann.choose('Security')
  await submit(ann, 'Set up two-factor authentication', { 'Confirm your password': teamPassword })
  await ann.choose('Add an authenticator app')
  const secret = (await ann.page.locator('.factors pre').textContent())!.replace(/\s/g, '')
  await submit(ann, 'Confirm', { 'Code from your app': new TOTP({ secret }).generate() })
  await ann.dialog.getByText('They are not shown again').waitFor()
  for (const leave of [
    () => ann.page.keyboard.press('Escape'),
    () => ann.page.keyboard.press('Escape'),
    () => ann.page.evaluate('history.back()'),
    () => ann.choose('Privacy')
  ]) {
    const asked = ann.page.waitForEvent('dialog').then(async question => {
      await question.dismiss()
      return question.message()
    })
    await leave()
    expect(await asked).toContain('recovery codes are not shown again')
    await ann.dialog.getByText('They are not shown again').waitFor()
  }
  await ann.choose('I have saved them')
  for (const answer of ['Cancel', 'Turn off two-factor authentication']) {
    await ann.choose('Remove: Authenticator app')
    await ann.dialog.getByText('Your password alone will then sign you in').waitFor()
    await ann.choose(answer)
  }
  await ann.dialog.getByText('When you add the first one').waitFor()
  const login = await post(`${url}/v1/login`, { user: 'ann', password: teamPassword })
  expect(login.status).toBe(200)
})
