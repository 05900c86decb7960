import { SettingsOperator } from '@ringset/operations/operators'
import { groupLimits } from '@ringset/protocol/packets'
import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { type Person, visit } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let browser: Browser
let url: string
/** Exceptions, and everything that the Content-Security-Policy has blocked. */
const problems: string[] = []

const visitor = (address: string, isPhone = false) => visit(browser, address, problems, { isPhone })

beforeAll(async () => {
  browser = await launchBrowser()
  cluster = await TestCluster.startSmall()
  url = (await cluster.status()).entries[0]!.url
})
afterAll(async () => {
  await browser?.close()
  await cluster?.close()
})
afterEach(() => expect(problems.splice(0)).toEqual([]))

describe('four people on the chat page', () => {
  let ann: Person
  let bob: Person
  let cleo: Person
  /** Uses a phone. */
  let dan: Person
  const all = (action: (person: Person) => Promise<unknown>) =>
    Promise.all([ann, bob, cleo, dan].map(action))

  it('meet in the group of demo mode', async () => {
    ;[ann, bob, cleo] = await Promise.all([visitor(url), visitor(url), visitor(url)])
    await ann.page.getByLabel('Name').fill('ringset')
    await ann.choose('Sign in')
    await ann.sees('reserved')
    await Promise.all([ann.signIn('ann'), bob.signIn('bob'), cleo.signIn('Cleo Park')])
    await ann.listed(/general/).click()
    await ann.sees('4 members')
    await ann.sees('Welcome to')
    expect(await ann.page.locator('.message').count()).toBe(1)
    await ann.picture('general')
  })

  it('come into a group by its creation, a request and an invitation', async () => {
    await ann.choose('Groups and rooms', 'New group')
    await ann.dialog.getByLabel('Name').fill('general')
    await ann.choose('Create')
    await ann.dialog.getByText('This name is taken').waitFor()
    await ann.dialog.getByLabel('Name').fill('lake')
    await ann.dialog.getByLabel('Members', { exact: true }).fill('bob')
    await ann.dialog.getByLabel('Who can join').selectOption('approval')
    await ann.choose('Create')
    await bob.listed(/lake/).click()
    await bob.sees('ann created the group with you')

    await cleo.choose('Groups and rooms', 'Browse groups', 'Join by name or link')
    await cleo.dialog.getByLabel('Name').pressSequentially('lake\n')
    await ann.go('')
    await cleo.choose('Ask to join')
    await cleo.sees('An admin will decide')
    await ann.listed(/lake.*1 request to join/).waitFor()
    await ann.page.reload()
    await ann.listed(/lake.*1 request to join/).click()
    await ann.choose('Members and settings, 1 request', 'Approve Cleo Park', 'Create link')
    await cleo.sees('ann added you')
    await ann.page.locator('nav [title$="to join"]').waitFor({ state: 'detached' })

    dan = await visitor(await ann.page.getByLabel('Invitation link').inputValue(), true)
    await dan.signIn('dan')
    await ann.choose('Actions for bob', 'Make admin')
    await ann.dialog.getByRole('button', { name: 'Settings' }).click()
    await ann.dialog.getByLabel('Title').fill('Weekend at the lake')
    await dan.sees('You joined')
    await ann.choose('Save')
    await all(person => person.sees('renamed the group to “Weekend at the lake”'))
    await ann.dialog.getByRole('listitem').filter({ hasText: 'dan' }).waitFor()
    await ann.picture('members')
    await ann.page.keyboard.press('Escape')
    expect(new URL(dan.page.url()).hash).toBe('#/group/lake')
  })

  it('write Markdown, and mention each other', async () => {
    await bob.write('**Saturday** <b>at 9</b>\n```\n<script>go()</script>\n```')
    const plan = dan.message('Saturday')
    expect(await plan.locator('strong').textContent()).toBe('Saturday')
    expect(await plan.locator('pre').textContent()).toBe('<script>go()</script>')
    expect(await plan.locator('b, script').count()).toBe(0)

    await cleo.sees('Saturday')
    await cleo.go('')
    await ann.field.pressSequentially('Do you come, @pa')
    await bob.sees('ann is typing…')
    await ann.page.getByRole('option', { name: 'Cleo Park' }).waitFor()
    await ann.page.keyboard.type('\n?\n')
    await cleo.listed(/lake.*1 mention 1 unread/).waitFor()
    await ann.act('Do you come', 'Read by')
    await ann.dialog.getByRole('region', { name: 'Not read yet' }).getByText('Cleo Park').waitFor()
    await ann.choose('Close')
    await cleo.listed(/lake/).click()
    expect(await cleo.page.locator('.mention.me').textContent()).toBe('@Cleo Park')
    await cleo.listed(/lake.*(mention|unread)/).waitFor({ state: 'detached' })
  })

  it('use the menu of a message with the keyboard, a finger and the mouse', async () => {
    await cleo.field.focus()
    for (const key of ['Shift+Tab', 'Shift+Tab', 'ArrowUp', 'Enter'])
      await cleo.page.keyboard.press(key)
    await cleo.page.getByRole('menu', { name: /Saturday/ }).waitFor()
    for (const key of [...Array(6).fill('ArrowDown'), 'Enter']) await cleo.page.keyboard.press(key)
    await cleo.page.getByText('Reply to bob').waitFor()
    await cleo.page.keyboard.type('I bring the tnet\n')
    await cleo.message('tnet').waitFor()
    await cleo.page.keyboard.press('ArrowUp')
    await cleo.page.getByText('Editing message').waitFor()
    await cleo.write('I bring the tent')

    await dan.message('tent').locator('.bubble > p').tap()
    await dan.picture('menu')
    await dan.page.getByRole('menuitemcheckbox', { name: 'React with 👍' }).tap()
    await bob.choose('👍 1')
    await ann.act('tent', 'More reactions', '🔥')
    await bob.act('Saturday', 'Pin')
    await dan.write('wrong group')
    await ann.act('wrong group', 'Delete', 'Delete')
    await bob.go('group/general')
    await bob.write('The south road is closed')
    await bob.act('south road', 'Forward', 'Weekend at the lake')
    await bob.go('group/lake')
    await ann.act('tent', 'Copy')
    const copied = () => ann.page.evaluate('navigator.clipboard.readText()')
    await expect.poll(copied).toBe('I bring the tent')

    // Loading the history gives the same result as the live updates.
    await cleo.page.reload()
    await all(async person => {
      await person.sees('Forwarded from bob')
      await person.sees('deleted by ann')
      const tent = person.message('I bring the tent')
      for (const name of [/In reply to.*Saturday/, '👍 2', '🔥 1'])
        await tent.getByRole('button', { name }).first().waitFor()
      await tent.getByText('edited').waitFor()
      await person.page
        .getByRole('region', { name: 'Pinned messages' })
        .getByText('Saturday')
        .waitFor()
      expect(await person.page.getByRole('main').getByText('wrong group').count()).toBe(0)
    })
    for (const person of [ann, dan]) await person.picture('group')
  })

  it('write to the new conversation with the first key after a change', async () => {
    // A busy browser handles keys before other tasks and frames, but after microtasks.
    const focusedAfter = (action: string) =>
      bob.page.evaluate(`(async () => {
        ${action}
        for (let i = 0; i < 20; i++) await undefined
        return document.activeElement.ariaLabel
      })()`)
    const click = `document.querySelector('nav a[href$="general"]').click()`
    expect(await focusedAfter(click)).toBe('Message to general')
    await bob.choose('Groups and rooms', 'Browse groups', 'Join by name or link')
    await bob.dialog.getByLabel('Name').fill('lake')
    const submit = `document.querySelector('dialog form').requestSubmit()`
    expect(await focusedAfter(submit)).toMatch(/^Message to .*lake$/)
  })

  it('jump to a pinned message far before the loaded ones', async () => {
    const logic = cluster.logicClient()
    const append = (body: string) => logic.append({ uid: 'bob', to: 'ann', body })
    await append('The address')
    await bob.go('ann')
    await bob.act('The address', 'Pin')
    await Promise.all(Array.from({ length: 200 }, (_, i) => append(`filler ${i}`)))
    await bob.go('group/lake')
    await bob.sees('Forwarded from bob')
    await bob.go('ann')
    await bob.message('filler 199').waitFor()
    await bob.choose('The address')
    await bob.message('filler 10').first().waitFor()
    const { y } = (await bob.message('The address').boundingBox())!
    expect([y > 0, y < 800]).toEqual([true, true])
    await bob.go('group/lake')
  })

  it('search their messages, and jump to a result in another conversation', async () => {
    const logic = cluster.logicClient()
    const append = (body: string) => logic.append({ uid: 'zed', to: 'bob', body })
    await Promise.all(Array.from({ length: 150 }, (_, i) => append(`note ${i}`)))
    await bob.choose('Search messages')
    await bob.view.getByRole('searchbox').fill('note 97')
    await bob.page.keyboard.press('Enter')
    await bob.view.getByText('1 message').waitFor()
    await bob.picture('search')
    await bob.choose(/note 97/)
    const found = bob.message('note 97').first()
    const isShown = async () => {
      const { y } = (await found.boundingBox())!
      return y > 0 && y < 800 && (await found.getByText('note 97', { exact: true }).isVisible())
    }
    await expect.poll(isShown).toBe(true)
    await bob.view.getByRole('button', { name: 'Close' }).click()
    const { y } = (await found.boundingBox())!
    await bob.go('group/lake')
    await bob.go('zed')
    await expect.poll(async () => Math.abs((await found.boundingBox())!.y - y)).toBeLessThan(2)
    await bob.choose('Conversation menu', 'Jump to date', 'Jump')
    await bob.page.locator('[data-msgid="1"] :focus').waitFor()
    await bob.go('group/lake')
  })

  it('have their own settings of a conversation', async () => {
    await cleo.choose('Conversation menu', 'Mute', 'Conversation menu', 'Mark as unread')
    await cleo.listed(/lake.*muted.*unread/).waitFor()
    await cleo.listed(/general/).click({ button: 'right' })
    await cleo.choose('Pin to top')
    await cleo.page.locator('nav li:first-child').getByRole('img', { name: 'pinned' }).waitFor()
    await cleo.picture('list')
    await cleo.listed(/lake/).click()
    await cleo.listed(/lake.*unread/).waitFor({ state: 'detached' })
    await cleo.choose('Conversation menu', 'Clear messages', 'Clear')
    await cleo.message('tent').waitFor({ state: 'detached' })
    await cleo.choose('Conversation menu', 'Archive')
    await cleo.choose(/^Archived/)
    await cleo.listed(/lake/).click({ button: 'right' })
    await cleo.choose('Mark as unread')
    await cleo.page.getByRole('button', { name: 'Archived 1 unread' }).waitFor()
    await cleo.listed(/lake/).click()
  })

  it('are protected by requests and by blocking', async () => {
    await bob.choose('Settings', 'Privacy')
    await bob.dialog.getByLabel('Messages from new people').selectOption('request')
    await bob.dialog.getByText('Saved').waitFor()
    await bob.choose('Close')
    await dan.go('bob')
    await dan.write('May I?')
    await bob.choose(/^Message requests/)
    await bob.listed(/dan/).click()
    await bob.sees('May I?')
    await bob.picture('request')
    await bob.choose('Accept')
    await bob.field.waitFor()
    await bob.choose('Conversation menu', 'Block', 'Block')
    await bob.sees('You have blocked dan')
    for (const person of [bob, dan]) await person.go('group/lake')
    await dan.sees('Forwarded from bob')
    await dan.write('Can you hear me?')
    await ann.write('Yes')
    await ann.sees('Can you hear me?')
    await bob.message('Yes').waitFor()
    await bob.choose('Settings', 'Privacy')
    await expect.poll(() => bob.page.getByText('You have blocked this user').count()).toBe(2)
    await bob.choose('Unblock dan', 'Close')
    await bob.sees('Can you hear me?')
  })

  it('see the timer of a conversation, and keep the earlier messages', async () => {
    await ann.choose('Conversation menu', 'Disappearing messages')
    await ann.dialog.getByLabel('Messages disappear').selectOption('After 1 day')
    await ann.choose('Save')
    await bob.sees('New messages disappear after 1 day')
    await dan.page.reload()
    await dan.sees('New messages disappear after 1 day')
    await dan.message('Can you hear me?').waitFor()
    await dan.picture('timer')
  })

  it('mute, remove, transfer, leave and dissolve', async () => {
    await ann.choose('Members and settings', 'Actions for dan', 'Mute for 1 hour')
    await dan.sees('You are muted until')
    await dan.picture('muted')
    await ann.choose('Actions for dan', 'Remove from group', 'Remove')
    await dan.sees('You were removed from this group')
    await ann.choose('Actions for bob', 'Transfer ownership', 'Make owner')
    await bob.sees('ann made you the owner')
    await ann.choose('Leave group', 'Leave')
    await ann.sees('You are no longer in this group')
    await bob.choose('Members and settings', 'Dissolve group', 'Dissolve')
    await cleo.sees('This group was dissolved')
  })

  it('talk in a room', async () => {
    await ann.choose('Groups and rooms', 'Join a room')
    await ann.dialog.getByLabel('Name').pressSequentially('final\n')
    await dan.go('room/final')
    for (const person of [ann, dan]) await person.sees(/^\d here/)
    await dan.write('What a *goal*!')
    await ann.message('What a goal!').waitFor()
    await ann.picture('room')
    await ann.choose('Leave room')
    await ann.listed(/final/).waitFor({ state: 'detached' })
  })

  it('find a member of a large group who is not in the list', async () => {
    const group = cluster.logicClient().group('crowd')
    const others = Array.from({ length: groupLimits.listedMembers }, (_, i) => `member-${i}-x`)
    await group.create({ members: ['ann', ...others] })
    const lastPage = await group.memberPage({ after: 63 })
    const { uid } = lastPage.members.findLast(({ role }) => role === 'member')!
    await ann.go('group/crowd')
    await ann.choose('Members and settings')
    await ann.dialog.getByLabel('Search members').fill(uid.slice(0, -1))
    await ann.choose(`Actions for ${uid}`, 'Make admin')
    await ann.dialog.getByRole('listitem').filter({ hasText: uid }).getByText('admin').waitFor()
    await ann.picture('large-group')
    await ann.choose('Close', 'Conversation menu', 'Notifications')
    await ann.dialog.getByText('My default (Mentions and followed threads)').waitFor()
    await ann.choose('Cancel')
  })

  it('do not join the group of demo mode again after leaving it', async () => {
    await ann.go('group/general')
    await ann.choose('Members and settings', 'Leave group', 'Leave')
    await ann.sees('You are no longer in this group')
    await ann.choose('Settings', 'Sign out')
    const offered = ann.page.waitForResponse('**/v1/demo-group')
    await ann.signIn('ann')
    await offered
    await ann.listed(/general.*No longer a member/).click()
    await ann.choose('Join')
    await ann.field.waitFor()
  })
})

it('a small group shows who is online, and who has read the last message', async () => {
  const settings = new SettingsOperator(cluster.cluster.control)
  const namespaces = [{ prefix: 'order-', allow: ['send', 'presence'] }]
  await settings.set({ 'permissions.default': 'all', 'permissions.namespaces': namespaces })
  await cluster
    .logicClient()
    .group('order-1')
    .create({ members: ['shop', 'ida', 'joe'] })
  const joe = cluster.client('joe')
  await joe.connect()
  const ida = await visitor(url)
  await ida.signIn('ida')
  await ida.listed(/order-1/).click()
  await ida.sees('3 members · joe online')
  await ida.page.getByRole('textbox').last().pressSequentially('Is it ready?\n')
  await expect.poll(async () => (await joe.conversations()).items[0]?.unread).toBe(1)
  await joe.markConversationRead({ group: 'order-1' })
  await ida.sees('Read · joe')
  await ida.write('And the other one?')
  await ida.message('And the other one?').waitFor()
  const isRead = async (text: string) =>
    / read\b/.test((await ida.message(text).getAttribute('class'))!)
  expect([await isRead('Is it ready?'), await isRead('And the other one?')]).toEqual([true, false])

  const shop = cluster.client('shop')
  await shop.connect()
  await joe.block('ida')
  joe.sendSignal({ group: 'order-1' }, 'typing')
  shop.sendSignal({ group: 'order-1' }, 'typing')
  await ida.sees(/^.?shop.? is typing/)
  await joe.send({ group: 'order-1' }, 'From behind a block')
  await shop.send({ group: 'order-1' }, 'It is')
  await ida.sees(/Read · shop$/)
  await ida.page.close()
})
