/** What an administrator is told and offered when people come, leave and lose their role. */

import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { post } from '../support/entry-harness.ts'
import { type Person, visit } from '../support/page-person.ts'
import { startTeamCluster, teamPassword } from '../support/team.ts'
import { oneNode, type TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let url: string
let browser: Browser
let ann: Person
const problems: string[] = []

const api = () => cluster.cluster.control.api
const says = (text: string | RegExp) => ann.page.getByText(text).first().waitFor()
const isValid = async (code: string) =>
  (await post(`${url}/v1/invitation`, { code })).body.code !== 'INVITATION_INVALID'
const codeOf = async (name: string) =>
  (await ann.dialog.getByRole('textbox', { name, exact: true }).inputValue()).split('=')[1]!

/** Accepts an invitation, and returns a function that calls the entry point as that user. */
async function accept(user: string, { code }: { code: string }) {
  await post(`${url}/v1/invitation/accept`, { code, password: teamPassword })
  const { token } = (await post(`${url}/v1/login`, { user, password: teamPassword })).body
  return async (path: string, body: object) =>
    (await post(`${url}/v1/${path}`, body, { authorization: `Bearer ${token}` })).body
}

async function closeDialogs(): Promise<void> {
  while ((await ann.dialog.count()) > 0) await ann.page.keyboard.press('Escape')
}

beforeAll(async () => {
  const starting = startTeamCluster(oneNode, { directory: { teamName: 'Northwind' } })
  ;[browser, { test: cluster, url }] = await Promise.all([launchBrowser(), starting])
  const { code } = await api().inviteAccount({ uid: 'ann', role: 'administrator' })
  await api().createGroup({ group: 'plans', owner: 'ann' })
  ann = await visit(browser, `${url}/#invitation=${code}`, problems, { serviceWorkers: 'block' })
  await ann.page.locator('input[type=password]').first().waitFor()
  for (const field of await ann.page.locator('input[type=password]').all())
    await field.fill(teamPassword)
  await ann.page.keyboard.press('Enter')
  await ann.listed(/^plans/).waitFor()
})
afterAll(() => Promise.all([browser?.close(), cluster?.close()]))
afterEach(async () => {
  await closeDialogs()
  expect(problems.splice(0)).toEqual([])
})

it('an owner is offered only roles that work, and is told who inherits and what stops', async () => {
  await api().inviteAccount({ uid: 'ivy' })
  await accept('dan', await api().inviteAccount({ uid: 'dan' }))
  await accept('bob', await api().inviteAccount({ uid: 'bob', name: 'Bob Ray' }))
  await api().createGroup({ group: 'crew', owner: 'ann' })
  for (const uid of ['ivy', 'dan', 'bob'])
    await api().addGroupMembers({ group: 'crew', uids: [uid] })
  await accept('gus', await api().inviteGuest({ uid: 'gus', groups: ['crew'] }))
  await api().deactivateUser({ uid: 'dan' })
  await ann.listed(/^crew/).click()
  // The entry point caches profiles for some seconds.
  const showsDeactivated = async (): Promise<boolean> => {
    await closeDialogs()
    const answer = ann.page.waitForResponse('**/get-profiles')
    await ann.choose('Members and settings')
    return (await (await answer).text()).includes('deactivated')
  }
  await expect.poll(showsDeactivated).toBe(true)
  await ann.dialog.getByText('(deactivated)').waitFor()
  const offers: Record<string, string[]> = {}
  for (const name of ['ivy', 'dan', 'gus', 'Bob Ray']) {
    await ann.choose(new RegExp(`^Actions for .?${name}`))
    await ann.page.getByRole('menuitem').first().waitFor()
    const items = await ann.page.getByRole('menuitem', { name: /admin|owner/ }).allTextContents()
    offers[name] = items.map(text => /admin|owner/.exec(text)![0])
    await ann.page.keyboard.press('Escape')
  }
  expect(offers).toEqual({ ivy: ['admin'], dan: [], gus: [], 'Bob Ray': ['admin', 'owner'] })

  await ann.choose(/webhooks/i)
  await ann.dialog.getByRole('textbox').fill('Builds')
  await ann.page.keyboard.press('Enter')
  await ann.dialog.getByRole('status').first().waitFor()
  await ann.dialog.getByText('Builds').waitFor()
  await ann.page.keyboard.press('Escape')
  await ann.choose('Leave group')
  await says(/Bob Ray.* becomes the owner\. Your webhook .?Builds.? stops working/)
  await ann.choose('Leave')
  await expect.poll(async () => (await api().getGroup({ group: 'crew' })).owner).toBe('bob')
})

it('a revoked invitee is gone until invited again', async () => {
  const isListed = async (): Promise<boolean> => {
    await closeDialogs()
    await ann.choose('People')
    await ann.dialog.getByText('Bob Ray').waitFor()
    return (await ann.dialog.getByRole('link', { name: /una/ }).count()) > 0
  }
  await api().inviteAccount({ uid: 'una' })
  await expect.poll(isListed).toBe(true)
  await closeDialogs()
  await ann.choose('Team menu', 'Invite people', 'Revoke: una')
  await says('A group that they own passes to another member, or is dissolved')
  await ann.choose('Revoke invitation')
  await ann.page.getByLabel('Revoke: una').waitFor({ state: 'detached' })
  expect(await isListed()).toBe(false)
  const client = cluster.client('bob')
  await client.connect()
  await client.group('own').create()
  await expect(client.group('own').add(['una'])).rejects.toMatchObject({ code: 'USER_UNKNOWN' })
  await api().inviteAccount({ uid: 'una' })
  await expect.poll(isListed).toBe(true)
  await client.group('own').add(['una'])
})

it('links that have expired or lost their creator are marked, and can be replaced', async () => {
  const eve = await accept('eve', await api().inviteAccount({ uid: 'eve', role: 'administrator' }))
  await api().addGroupMembers({ group: 'plans', uids: ['eve'] })
  await api().setGroupRole({ group: 'plans', uids: ['eve'], role: 'admin' })
  await eve('admin/invite-account', { uid: 'pat' })
  await api().addGroupMembers({ group: 'plans', uids: ['pat'] })
  await eve('admin/invite-guest', { uid: 'gia', groups: ['plans'] })
  await eve('admin/create-team-link', { limit: 5 })
  const short = await api().inviteAccount({ uid: 'tim', ttlSeconds: 1 })
  await api().deactivateUser({ uid: 'eve' })
  await expect.poll(() => isValid(short.code)).toBe(false)
  const dead = (name: string) =>
    ann.dialog.getByRole('listitem').filter({ hasText: new RegExp(`${name}.*no longer works`) })
  const replace = async (name: string): Promise<void> => {
    await dead(name).getByLabel(`New link: ${name}`).click()
    await dead(name).waitFor({ state: 'detached' })
    expect(await isValid(await codeOf(name))).toBe(true)
  }
  await ann.choose('Team menu', 'Invite people')
  await says('This link does not work, because its creator')
  for (const name of ['pat', 'tim']) await replace(name)
  await closeDialogs()
  await ann.choose('Team menu', 'Guests')
  await replace('gia')

  await closeDialogs()
  await api().reactivateUser({ uid: 'eve' })
  await ann.choose('Team menu', 'Invite people')
  await says('0 of 5 used')
})

it('a last day in 2099 and a blank team name are refused in plain words', async () => {
  await ann.choose('Team menu', 'Guests')
  await ann.dialog.getByLabel('Email address or username').fill('kim')
  await ann.dialog.getByLabel(/^plans/).check()
  await ann.dialog.getByLabel('Last day').fill('2099-01-01')
  await ann.choose('Invite guest')
  await says('The last day must be within the next ten years.')
  await closeDialogs()
  await ann.choose('Team menu', 'Name your team')
  await ann.dialog.getByRole('textbox').fill('  ')
  await ann.choose('Save')
  await says('Enter a name for the team.')
})
