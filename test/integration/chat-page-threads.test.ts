import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type BasicClient, Personal } from '@ringset/sdk/internal/client'
import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser, openSettings } from '../support/browser.ts'
import { type Person, visit } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let browser: Browser
let ann: Person
/** Uses a phone. */
let bob: Person
/** Ann's second device. */
let laptop: BasicClient
let fetches = 0
const site = createServer((_, response) => {
  fetches++
  response.setHeader('content-type', 'text/html')
  response.end(
    '<title>Lake trails</title><meta name="description" content="Five walks for a weekend">'
  )
})
const problems: string[] = []
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 20_000 })
const pictures = (name: string) => Promise.all([ann.picture(name), bob.picture(name)])
const copied = ({ page }: Person) => page.evaluate<string>('navigator.clipboard.readText()')

beforeAll(async () => {
  await once(site.listen(0, '127.0.0.1'), 'listening')
  browser = await launchBrowser()
  cluster = await TestCluster.startSmall({ linkPreviews: { allowedNetworks: ['127.0.0.1'] } })
  const { url } = (await cluster.status()).entries[0]!
  ann = await visit(browser, 'about:blank', problems, { timezoneId: 'UTC' })
  await ann.page.clock.install()
  await ann.page.goto(url)
  bob = await visit(browser, url, problems, { isPhone: true })
  await Promise.all([ann.signIn('ann'), bob.signIn('bob')])
  laptop = cluster.client('ann', { entry: url })
  await laptop.connect()
  await laptop.group('lake').create({ members: ['bob'] })
  await Promise.all([ann.go('group/lake'), bob.go('group/lake')])
})
afterAll(async () => {
  site.close()
  await browser?.close()
  await cluster?.close()
})
afterEach(() => expect(problems.splice(0)).toEqual([]))

it('replies stay in their thread, and are unread on all devices until one reads them', async () => {
  let unread: number[] = []
  laptop.on('threads', all => {
    unread = all.map(thread => thread.unread)
  })
  await ann.page.evaluate('window.tones = 0; OscillatorNode.prototype.stop = () => tones++; 0')
  await ann.write('Where shall we go?')
  await bob.message('Where shall').locator('.bubble').click()
  await bob.choose('Reply in thread')
  await bob.sees('Also send to group')
  await bob.write('To the north shore')
  await bob.write('Or the island, @ann?')
  await ann.sees('2 new')
  await poll(() => unread).toEqual([2])
  await poll(() => ann.page.evaluate('tones')).toBeGreaterThan(0)
  expect(await ann.page.locator('.message').count()).toBe(1)
  await pictures('replies')
  await ann.choose('Threads 2')
  await ann.view.getByText('2 replies').waitFor()
  await ann.picture('threads')
  await ann.view.getByText('Where shall').click()
  await ann.sees('north shore')
  await poll(() => unread).toEqual([0])
  await ann.view.locator('[aria-current]').waitFor()
  await ann.page.getByRole('main', { name: 'Group lake' }).getByText('2 replies').waitFor()
  await ann.page.getByLabel('Also send to group').check()
  await ann.write('The island, @all')
  await bob.page.locator('.mention.me', { hasText: '@all' }).waitFor()
  expect(await ann.violations()).toEqual([])
  await ann.choose('Unfollow')
  await poll(() => unread).toEqual([])
  await bob.choose('Back to lake')
  await bob.sees('3 replies')
  await bob.field.fill('@all')
  await bob.sees('only admins may use it')
  await pictures('broadcast')
})

it('a mention, a saved message and a link lead to their message', async () => {
  await ann.act('north shore', 'Save for later')
  await ann.page.getByText('Message saved').waitFor()
  await ann.act('north shore', 'Copy link')
  await bob.page.goto('about:blank')
  await bob.page.goto(await copied(ann))
  await bob.message('north shore').locator(':focus').waitFor()
  for (const [list, text] of [
    [/^Mentions/, 'Or the island'],
    ['Saved', 'north shore']
  ] as const) {
    await ann.go('')
    await ann.choose(list)
    await ann.view.getByText(text).click()
    await ann.message(text).locator(':focus').waitFor()
  }
  await ann.choose('Remove from saved messages')
  await ann.view.getByText('Save a message from').waitFor()
  await ann.choose('Close')
})

it('only the cluster fetches a preview, and both members can use a link to their conversation', async () => {
  await ann.go('bob')
  const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`
  await ann.field.fill(`Look: <${origin}/once> ${origin}/trails`)
  await ann.choose('Send')
  await ann.sees('Lake trails')
  expect(await ann.message('Look').textContent()).not.toContain('edited')
  await ann.message('Look').hover()
  await ann.message('Look').locator('.message-actions').click()
  await ann.choose('Copy link')
  await bob.page.goto(await copied(ann))
  await bob.sees('Five walks')
  expect(fetches).toBe(1)
  await pictures('preview')
})

it('two people have a thread beside their conversation, and a link to it stays in the tab', async () => {
  await ann.message('Look').hover()
  await ann.choose('Reply in thread')
  await ann.write('The second one')
  await bob.sees('1 new')
  await ann.act('The second one', 'Copy link')
  await ann.choose('Close thread')
  await ann.write(await copied(ann))
  await bob.page.locator('.bubble a', { hasText: 'thread=' }).click()
  await bob.message('The second one').locator(':focus').waitFor()
  await bob.choose('Back to ann')
})

it('code gets a label, colours and a button, and names of emoji and groups are completed', async () => {
  const cid = cluster.client('cid')
  await cid.connect()
  await cid.group('traveling-sailor').create({ joining: 'open', reading: 'anyone' })
  await cid.send({ group: 'traveling-sailor' }, 'The ferry leaves at nine')
  await ann.field.pressSequentially(':tad')
  await ann.page.getByRole('option', { name: ':tada:' }).waitFor()
  await ann.field.pressSequentially('\n#trav')
  await ann.page.getByRole('option', { name: '#traveling-sailor' }).waitFor()
  await ann.field.pressSequentially('\n:+1: ```sh\necho "hi"\n```\n')
  const message = ann.message('🎉 #traveling-sailor 👍')
  await message.locator('.hljs-string').waitFor()
  await ann.choose('Copy code')
  expect(await copied(ann)).toBe('echo "hi"')
  await message.getByRole('link', { name: '#traveling-sailor' }).click()
  await ann.page.getByRole('main', { name: 'Group traveling-sailor' }).waitFor()
})

it('an open group and its messages are found before the user joins it', async () => {
  const finder = ann.page.getByLabel('Search people and groups')
  await finder.fill('travel')
  await ann.listed(/traveling-sailor/).waitFor()
  await finder.fill('ferry in:#traveling-sailor')
  await finder.press('Enter')
  await ann.view.getByText('leaves at nine').click()
  await ann.message('The ferry').locator(':focus').waitFor()
  await ann.page.getByRole('main').getByRole('button', { name: /^Join/ }).click()
  await ann.field.waitFor()
  await ann.page.getByRole('main').getByRole('button', { name: 'cid', exact: true }).click()
  await ann.dialog.getByText('Write a message').waitFor()
  await ann.choose('Close')
  await ann.view.getByRole('searchbox').fill('from:@bob')
  await ann.page.keyboard.press('Enter')
  await ann.view.getByText('2 messages').waitFor()
  await ann.choose('Close')
  await ann.go('bob')
})

it('quiet hours are stored for the user', async () => {
  await openSettings(ann.page, 'Notifications')
  await ann.page.getByRole('switch', { name: 'Quiet hours' }).click()
  await ann.page.getByLabel('Until').fill('08:30')
  const stored = ann.page.waitForResponse('**/set-quiet-hours')
  await ann.page.getByLabel('Sat', { exact: true }).check()
  await ann.choose('Save')
  expect(await (await stored).json()).toEqual({
    hours: { from: '22:00', to: '08:30', timeZone: 'UTC', days: ['sat'] }
  })
  await ann.picture('quiet-hours')
  await ann.choose('Close')
})

it('a quote and a file outlast a reload, and the quiet hours follow the time zone', async () => {
  const personal = new Personal(laptop)
  await personal.setQuietHours({ from: '22:00', to: '07:00', timeZone: 'Asia/Tokyo' })
  await ann.go('group/lake')
  await ann.act('Where shall', 'Reply')
  await ann.field.fill('Ask @tom')
  // The upload cannot finish before the reload.
  await ann.page.route('**/v1/files**', route => route.abort())
  const file = { name: 'map.txt', mimeType: 'text/plain', buffer: Buffer.from('north') }
  await ann.page.locator('input[type=file]').setInputFiles(file)
  const isKept = `caches.keys().then(names => caches.open(names.find(name => name.endsWith(' ann'))))
    .then(cache => cache.keys()).then(keys => keys.some(({ url }) => url.includes('?file')))`
  await poll(() => ann.page.evaluate(isKept)).toBe(true)
  await ann.page.reload()
  await ann.page.unroute('**/v1/files**')
  await ann.page.locator('.composer .subject', { hasText: 'Where shall we go?' }).waitFor()
  await ann.sees('map.txt')
  await ann.page.reload()
  await ann.sees('map.txt')
  await ann.choose('Send')
  await ann.sees('Not notified: @tom')
  await poll(
    async () => (await laptop.history({ group: 'lake' })).messages.at(-1)!.content
  ).toMatchObject({
    text: 'Ask @tom',
    replyTo: expect.any(Number),
    files: [{ name: 'map.txt', sizeBytes: 5 }]
  })
  await poll(async () => (await personal.quietHours())!.timeZone).toBe('UTC')
  await ann.go('bob')
})

it('a message that was written offline and then refused stays until it is deleted', async () => {
  await bob.go('group/lake')
  await bob.field.waitFor()
  await bob.page.context().setOffline(true)
  await laptop.group('lake').update({ posting: 'admins' })
  await bob.write('From the train')
  await bob.go('ann')
  await bob.page.context().setOffline(false)
  await bob.page.getByText('A message was not sent.').waitFor()
  await bob.page.reload()
  await bob.go('')
  await bob.listed(/lake.*Not sent: From the train/).waitFor()
  await bob.choose('Show')
  await bob.page.locator('.failure', { hasText: /^Only admins can post/ }).waitFor()
  await bob.choose('Delete')
  await bob.go('')
  await bob.listed(/lake.*Ask/).waitFor()
})

it('Esc asks before it discards an edit, and the finder hands over to the composer', async () => {
  const { keyboard } = ann.page
  await laptop.group('old').create()
  await laptop.group('old').update({ status: 'archived' })
  await ann.go('group/old')
  await ann.sees('This group is archived')
  await keyboard.press('Control+k')
  await keyboard.type('bob')
  await keyboard.press('Enter')
  await ann.page.locator('.composer textarea:focus').waitFor()
  await ann.write('A first try')
  await ann.act('A first try', 'Edit')
  await ann.field.fill('A second try')
  await keyboard.press('Escape')
  await ann.dialog.getByRole('button', { name: 'Cancel' }).click()
  expect(await ann.field.inputValue()).toBe('A second try')
  await ann.field.press('Escape')
  await ann.choose('Discard')
  await poll(() => ann.field.inputValue()).toBe('')
})

it('an error names its cause, and "Today" ends at midnight', async () => {
  await ann.page.route('**/v1/list-saved', route =>
    route.fulfill({ status: 502, body: 'Bad Gateway' })
  )
  await ann.choose('Saved')
  await ann.view.getByText(/502/).waitFor()
  await ann.choose('Close')
  await ann.page.clock.setSystemTime(
    (await laptop.history({ to: 'bob' })).messages[0]!.atMs + 86_400_000
  )
  await ann.page.clock.fastForward(10_000)
  await ann.sees('Yesterday')
})
