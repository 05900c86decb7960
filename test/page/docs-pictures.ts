/**
 * Generates the screenshots for the README and `docs/use/` from a real cluster:
 * `node test/page/docs-pictures.ts`. It needs a build, Chromium and a font with emoji.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Files } from '@ringset/sdk/internal/client'
import type { Browser } from '@ringset/tools/playwright.ts'
import { launchBrowser } from '../support/browser.ts'
import { colleagues, fillTeam, teamDirectory } from '../support/lived-in-team.ts'
import { type Person, visit } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

const docs = join(import.meta.dirname, '../../docs')
const uids = ['ann', 'bob', 'carla', 'mei', 'noah'] as const
type Uid = (typeof uids)[number]

const lakeSize = { width: 960, height: 480 }
const lake = `<svg viewBox="0 0 960 480">
  <linearGradient id="sky" x2="0" y2="1">
    <stop stop-color="#6f8fc4"/><stop offset=".6" stop-color="#f3c5a4"/>
    <stop offset="1" stop-color="#fbdc8e"/>
  </linearGradient>
  <g id="land">
    <path fill="url(#sky)" d="M0 0h960v300H0z"/>
    <circle cx="560" cy="196" r="46" fill="#fff4d2"/>
    <path fill="#9a94b8" d="M0 190l120-70 90 60 110-90 170 150 90-10 140-110 90 60 60-30 90 60v90H0z"/>
    <path fill="#66709f" d="M0 170l90 40 80-40 150 90 200 40h60l170-80 70 20 140-70v130H0z"/>
    <path fill="#323f63" d="M0 240l130 20 200 40H0zM960 250l-120 20-150 30h270z"/>
  </g>
  <use href="#land" transform="matrix(1 0 0 -.7 0 510)"/>
  <path fill="#2f5585" opacity=".35" d="M0 300h960v180H0z"/>
  <path stroke="#fff4d2" stroke-width="3" opacity=".6" d="M500 350h110M520 372h100M490 394h90"/>
  <path fill="#fff" d="M300 380v-84l48 84zM294 380v-66l-32 66z"/>
  <path fill="#222b45" d="M256 386h100l-16 14h-70z"/>
</svg>`

/** Renders HTML to WebP, which Playwright cannot write by itself. */
async function render(browser: Browser, html: string, size: typeof lakeSize): Promise<Buffer> {
  const page = await browser.newPage({ viewport: size })
  await page.setContent(`<body style="margin: 0">${html}`)
  const session = await page.context().newCDPSession(page)
  await session.send('Emulation.setDefaultBackgroundColorOverride', {
    color: { r: 0, g: 0, b: 0, a: 0 }
  })
  const { data } = await session.send('Page.captureScreenshot', { format: 'webp', quality: 88 })
  return Buffer.from(data, 'base64')
}

async function converse(cluster: TestCluster, entry: string, photo: Buffer): Promise<void> {
  const clients = uids.map(uid => cluster.client(uid, { entry }))
  await Promise.all(clients.map(client => client.connect()))
  const as = (uid: Uid) => clients[uids.indexOf(uid)]!
  const createGroup = async (owner: Uid, name: string, title: string, description: string) => {
    const members = uids.filter(uid => uid !== owner)
    await as(owner).group(name).create({ title, description, members })
    return { group: name }
  }

  const keys = await as('noah').send({ to: 'ann' }, 'The new keys are at the front desk')
  as('ann').markRead({ to: 'noah' }, keys.msgid)
  await as('ann').send({ to: 'noah' }, 'Thank you!')
  await as('mei').send({ to: 'ann' }, 'Lunch at noon?')

  const release = await createGroup('bob', 'release', 'Release 2.4', 'Ships today')
  await as('bob').send(release, 'The last test is green. Can we ship today?')
  const notes = new File([new Uint8Array(184_000)], 'release-notes.pdf')
  const files = [await new Files(as('mei')).upload(release, notes)]
  const { msgid: draft } = await as('mei').send(release, { text: 'The notes are ready', files })
  await as('bob').react(release, draft, '🙏')
  await as('ann').send(release, { text: 'Do they mention the new search?', thread: draft })
  await as('mei').send(release, { text: 'Yes, on the first page', thread: draft })
  await as('carla').send(release, 'When can I tell our customers?')
  await as('noah').send(release, 'I start at **14:00** :rocket:\n```sh\ndeploy --canary "2.4"\n```')

  const trip = await createGroup('ann', 'trip', 'Team trip', 'Plans for our day out on Friday')
  for (const starred of [trip, release, { to: 'mei' }, { to: 'noah' }])
    await as('ann').updateSettings(starred, { pinned: true })
  const blob = new File([new Uint8Array(photo)], 'lake.webp', { type: 'image/webp' })
  const picture = await new Files(as('carla')).upload(trip, blob, lakeSize)
  const text = 'How about this lake for Friday?'
  const { msgid } = await as('carla').send(trip, { text, files: [picture] })
  for (const uid of ['ann', 'bob', 'noah'] as const) await as(uid).react(trip, msgid, '😍')
  for (const uid of ['mei', 'noah'] as const) await as(uid).react(trip, msgid, '⛵')
  await as('bob').send(trip, { text: '@ann can you book the boats?', mentions: ['ann'] })
  const { msgid: done } = await as('ann').send(trip, 'Done: two boats from **10:00**')
  await as('mei').react(trip, done, '🎉')
  await as('mei').send(trip, 'I will bring dumplings 🥟')
}

async function signIn(browser: Browser, url: string, uid: Uid, isPhone: boolean): Promise<Person> {
  const person = await visit(browser, url, [], {
    isPhone,
    viewport: { width: isPhone ? 370 : 960, height: 724 },
    deviceScaleFactor: 2,
    colorScheme: isPhone ? 'dark' : 'light'
  })
  await person.signIn(uid)
  await person.listed(/^general/).waitFor()
  return person
}

/** @returns a data URL */
async function screenshot(person: Person, title: RegExp): Promise<string> {
  const { page } = person
  await person.listed(title).first().click()
  await page.locator('.frame :is(img, .file-card)').waitFor()
  // A second visit has no line above the unread messages.
  await page.waitForTimeout(1_500)
  await page.reload()
  await page.locator('.frame :is(img, .file-card)').waitFor()
  await page.mouse.move(0, 0)
  await page.waitForTimeout(1_500)
  return `data:image/png;base64,${(await page.screenshot()).toString('base64')}`
}

/** Each function brings the page into the state that a guide shows. */
const guides: Record<string, (person: Person) => Promise<void>> = {
  async messages(person) {
    await person.go('group/release')
    await person.act('Can we ship today?')
  },
  async threads(person) {
    await person.go('group/release')
    await person.act('The notes are ready', 'Reply in thread')
    await person.sees('Yes, on the first page')
    await person.page.mouse.move(0, 0)
  },
  async groups(person) {
    await person.go('group/trip')
    await person.choose('Members and settings')
    await person.dialog.getByText(colleagues.noah!).waitFor()
  },
  async search(person) {
    await person.choose('Search messages')
    await person.page.getByLabel('Search terms').fill('boat')
    await person.page.keyboard.press('Enter')
    await person.view.getByRole('listitem').last().click()
  },
  async settings(person) {
    await person.choose('Settings')
    await person.dialog.getByText('Notifications').first().click()
  }
}

async function pictureGuides(person: Person): Promise<void> {
  const { page } = person
  await page.context().grantPermissions(['notifications'])
  for (const [name, prepare] of Object.entries(guides)) {
    // A thread is beside its conversation only in a wide window.
    const size = name === 'threads' ? { width: 1_200, height: 760 } : { width: 900, height: 640 }
    await page.setViewportSize(size)
    await page.reload()
    await person.listed(/^general/).waitFor()
    await prepare(person)
    await page.waitForTimeout(1_500)
    const source = `data:image/png;base64,${(await page.screenshot()).toString('base64')}`
    const style = 'display: block; box-sizing: border-box; border: 1px solid #c5cad5'
    const html = `<img src="${source}" width="${size.width}" height="${size.height}" style="${style}">`
    writeFileSync(join(docs, `use/pictures/${name}.webp`), await render(browser, html, size))
  }
}

const [browser, cluster] = await Promise.all([
  launchBrowser(),
  TestCluster.startSmall({ directory: teamDirectory })
])
try {
  const { url } = (await cluster.status()).entries[0]!
  await fillTeam(cluster)
  const ann = await signIn(browser, url, 'ann', false)
  const noah = await signIn(browser, url, 'noah', true)
  await converse(cluster, url, await render(browser, lake, lakeSize))
  const desktop = await screenshot(ann, /^Team trip/)
  const phone = await screenshot(noah, /^Release/)
  const both = `<div style="display: flex; justify-content: space-between; align-items: center">
    <img src="${desktop}" height="1086" style="border: 2px solid #c5cad5; border-radius: 18px">
    <img src="${phone}" height="1070" style="border: 10px solid #3a4050; border-radius: 48px">
  </div>`
  writeFileSync(
    join(docs, 'chat-page.webp'),
    await render(browser, both, { width: 2_056, height: 1_090 })
  )
  await pictureGuides(ann)
} finally {
  await Promise.all([browser.close(), cluster.close()])
}
