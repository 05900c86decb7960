import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { storedFilePath } from '@ringset/control/config'
import type { Browser, Route } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { filesIn } from '../support/file-cluster.ts'
import { type Person, visit } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let browser: Browser
let url: string
let ann: Person
/** Uses a phone. */
let bob: Person
const problems: string[] = []

const api = () => cluster.cluster.control.api

async function inspect(person: Person, name: string): Promise<void> {
  await person.picture(name)
  problems.push(...(await person.violations()).map(text => `${name}: ${text}`))
}

/** A script that draws on a canvas, and continues with `rest`. */
const withCanvas = (width: number, height: number, rest: string) => `(async () => {
  const canvas = Object.assign(document.createElement('canvas'), { width: ${width}, height: ${height} })
  const context = canvas.getContext('2d')
  const draw = () => {
    for (let x = 0; x < ${width}; x += 40) {
      context.fillStyle = 'hsl(' + (x / 8 + performance.now()) + ' 50% 60%)'
      context.fillRect(x, 0, 40, ${height})
    }
  }
  draw()
  const data = new DataTransfer()
  ${rest}
})()`

const pastePicture = (name: string) =>
  withCanvas(
    1_600,
    1_000,
    `const blob = await new Promise(done => canvas.toBlob(done))
    data.items.add(new File([blob], '${name}', { type: 'image/png' }))
    document.activeElement.dispatchEvent(
      new ClipboardEvent('paste', { clipboardData: data, bubbles: true })
    )`
  )

const dropVideo = withCanvas(
  320,
  180,
  `const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: 'video/webm' })
  const parts = []
  const timer = setInterval(draw, 30)
  await new Promise(done => {
    recorder.ondataavailable = ({ data }) => data.size > 200 && parts.length > 8 && recorder.stop()
    recorder.addEventListener('dataavailable', ({ data }) => parts.push(data))
    recorder.onstop = done
    recorder.start(50)
  })
  clearInterval(timer)
  data.items.add(new File(parts, 'clip.webm', { type: 'video/webm' }))
  document.body.dispatchEvent(new DragEvent('drop', { dataTransfer: data, bubbles: true }))`
)

function attach(name: string, buffer: Buffer, mimeType = 'application/pdf'): Promise<void> {
  const file = { name, mimeType, buffer }
  return ann.page.locator('[type=file]').setInputFiles(file)
}

beforeAll(async () => {
  // The headless shell refuses the microphone without the second option, whatever is granted.
  browser = await launchBrowser(
    '--use-fake-device-for-media-stream',
    '--use-fake-ui-for-media-stream'
  )
  cluster = await TestCluster.startSmall()
  url = (await cluster.status()).entries[0]!.url
  // A test cannot delay responses from the service worker.
  ann = await visit(browser, url, problems, { serviceWorkers: 'block' })
  bob = await visit(browser, url, problems, { serviceWorkers: 'block', isPhone: true })
})
afterAll(async () => {
  await browser?.close()
  await cluster?.close()
})
afterEach(() => expect(problems.splice(0)).toEqual([]))

describe('the chat page as an app', () => {
  it('loads less than 250 KB for a first conversation, also with gzip', async () => {
    await ann.page.locator('.primary:enabled').waitFor()
    await inspect(ann, 'sign-in')
    await Promise.all([ann.signIn('ann'), bob.signIn('bob')])
    await ann.listed(/general/).click()
    await ann.sees('Welcome to')
    const loaded = await ann.page.evaluate<string[]>(
      `performance.getEntriesByType('resource').map(({ name }) => name)`
    )
    const sizes = { br: 0, gzip: 0 }
    for (const file of new Set([url, ...loaded.filter(name => !name.includes('/v1/'))])) {
      for (const encoding of ['br', 'gzip'] as const) {
        const { headers } = await fetch(file, { headers: { 'accept-encoding': encoding } })
        sizes[encoding] += Number(headers.get('content-length') ?? Number.NaN)
      }
    }
    console.info('bytes of the first load:', sizes)
    expect(loaded.join()).not.toContain('chinese')
    expect(sizes.gzip).toBeLessThan(250_000)
  })

  it('switches conversations by keys, and lists their drafts', async () => {
    const { keyboard } = ann.page
    const opened = (name: RegExp) => ann.page.getByRole('main', { name }).waitFor()
    await keyboard.press('Control+k')
    await keyboard.type('bob\n')
    await opened(/bob/)
    await keyboard.type('Hello\nA draft')
    await ann.listed(/bob.*Hello/).waitFor()
    await keyboard.press('Alt+ArrowDown')
    await opened(/general/)
    await ann.listed(/bob.*Draft: A draft/).waitFor()
    await bob.listed(/ann/).click()
    await bob.write('Hi')
    await ann.listed(/bob.*unread/).waitFor()
    await keyboard.press('Alt+Shift+ArrowUp')
    await opened(/bob/)
    expect(await ann.field.inputValue()).toBe('A draft')
    await keyboard.press('Control+/')
    await ann.dialog.getByText('Edit your last message').waitFor()
    await inspect(ann, 'shortcuts')
    await ann.choose('Close')
  })

  it('keeps a dialog that is opened before the browser reports a new address', async () => {
    // A busy browser handles keys before the event `hashchange`. Running both in one script
    // reproduces that order.
    await ann.page.evaluate(`new Promise(done => {
      addEventListener('hashchange', () => done(), { once: true })
      for (const press of [{ key: 'ArrowDown', altKey: true }, { key: '/', ctrlKey: true }]) {
        document.dispatchEvent(new KeyboardEvent('keydown', press))
      }
    })`)
    await ann.dialog.getByText('Edit your last message').waitFor()
    await ann.page.goBack()
    await ann.dialog.waitFor({ state: 'detached' })
    await ann.page.goBack()
    await ann.page.getByRole('main', { name: /bob/ }).waitFor()
  })

  it('finds an emoji by its name, and reacts with the same one as the menu', async () => {
    await ann.field.clear()
    await ann.choose('Insert emoji')
    await ann.page.getByLabel('Search emoji').fill('otter')
    await ann.page.getByRole('button', { name: '🦦' }).waitFor()
    await inspect(ann, 'emoji')
    await ann.page.keyboard.press('Enter')
    expect(await ann.field.inputValue()).toBe('🦦')
    await ann.field.clear()
    await ann.act('Hi', 'More reactions')
    // The sidebar has a button with the same name.
    await ann.dialog.getByRole('button', { name: 'People', exact: true }).click()
    await ann.choose('👍')
    await bob.message('Hi').getByRole('button', { name: '👍 1' }).waitFor()
    await bob.message('Hi').locator('.bubble > p').tap()
    await bob.choose('React with 👍')
    await ann.page.getByRole('button', { name: '👍 2' }).waitFor()
  })

  it('sends a pasted picture, which has its place before it is loaded', async () => {
    const held: Route[] = []
    await bob.page.route('**/assets/attachment-*.js', route => held.push(route))
    await ann.field.fill('The new colours')
    await ann.page.evaluate(pastePicture('colours.png'))
    await ann.page.locator('.upload img').waitFor()
    await ann.choose('Send')
    const frame = bob.message('The new colours').locator('.frame')
    const before = await frame.boundingBox()
    await expect.poll(() => held.length).toBe(1)
    await held[0]!.continue()
    const widthOf = (selector: string) => () =>
      bob.page.evaluate(`document.querySelector('${selector}')?.naturalWidth`)
    await expect.poll(widthOf('.frame img')).toBe(720)
    expect(await frame.boundingBox()).toEqual(before)
    expect(before!.width / before!.height).toBeCloseTo(1.6, 1)
    await bob.choose('Show colours.png')
    await expect.poll(widthOf('.stage img')).toBe(1_600)
    await inspect(bob, 'viewer')
    await bob.choose('Close', /^Actions.*colours/, 'Reply')
    await bob.write('Nice')
    await ann.page.getByRole('button', { name: /In reply to.*Picture · The new/ }).waitFor()
  })

  it('cancels and repeats uploads, and sends a message after its upload', async () => {
    const puts: Route[] = []
    await ann.page.route('**/v1/files/*', route =>
      route.request().method() === 'PUT' ? puts.push(route) : route.continue()
    )
    const content = randomBytes(300_000)
    await attach('wrong.pdf', content)
    await ann.write('The plan')
    await ann.sees('Will be sent after the upload')
    await expect.poll(() => puts.length).toBe(1)
    await ann.choose('Remove wrong.pdf')
    expect(await ann.field.inputValue()).toBe('The plan')

    await attach('plan.pdf', content)
    await ann.choose('Send')
    await ann.page.getByRole('progressbar', { name: 'plan.pdf' }).waitFor()
    await inspect(ann, 'upload')
    await expect.poll(() => puts.length).toBe(2)
    await puts[1]!.fulfill({ status: 507, json: { code: 'FILE_STORE_FAILED', message: '' } })
    await ann.sees('storage is temporarily unavailable')
    await ann.picture('upload-failed')
    await ann.page.unrouteAll({ behavior: 'ignoreErrors' })
    await ann.choose('Try again')
    await ann.go('group/general')
    await ann.listed(/bob.*plan\.pdf · The plan/).click()
    const download = bob.page.waitForEvent('download')
    await bob.choose(/^Download plan\.pdf/)
    expect((await download).suggestedFilename()).toBe('plan.pdf')
    expect(readFileSync(await (await download).path()).equals(content)).toBe(true)
    expect(await bob.page.locator('.file-card').count()).toBe(1)
  })

  it('plays a dropped video and a voice message', async () => {
    const hasPlayed = (person: Person, tag: string) =>
      expect
        .poll(() => person.page.evaluate(`document.querySelector('${tag}')?.played.length`))
        .toBeGreaterThan(0)
    await ann.page.evaluate(dropVideo)
    await ann.choose('Send')
    await bob.page.getByRole('button', { name: 'Show clip.webm' }).locator('img').click()
    await hasPlayed(bob, 'video')
    await bob.choose('Close', 'Record a voice message')
    await bob.sees(/Recording 0:0[1-9]/)
    await bob.picture('recording')
    await bob.choose('Send')
    await ann.choose('Play Voice message')
    await hasPlayed(ann, 'audio')
    await inspect(ann, 'files')
    await inspect(bob, 'files')
  })

  it('forwards a picture, whose copy outlasts the original', async () => {
    await ann.act('The new colours', 'Forward', 'general')
    await ann.listed(/general.*Picture/).waitFor()
    await ann.act('The new colours', 'Delete', 'Delete')
    await bob.sees('This message was deleted')
    await bob.go('group/general')
    await bob.sees('Forwarded from ann')
    const width = `document.querySelector('.frame img')?.naturalWidth`
    await expect.poll(() => bob.page.evaluate(width)).toBe(720)
  })

  it('removes the location of a photo, unless the user chooses the original', async () => {
    const shot = await ann.page.screenshot({
      type: 'jpeg',
      clip: { x: 0, y: 0, width: 80, height: 40 }
    })
    // The orientation is a quarter turn.
    const exif =
      '\xff\xe1\0\x2aExif\0\0II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0\0\0\0\0GPS 52N '
    const photo = Buffer.concat([
      shot.subarray(0, 2),
      Buffer.from(exif, 'latin1'),
      shot.subarray(2)
    ])
    const stored = () =>
      filesIn(cluster.directory).map(id =>
        readFileSync(storedFilePath(`${cluster.directory}/files`, id))
      )
    const before = ann.page.url()
    await ann.go('group/general')
    await ann.sees('Forwarded from')
    await attach('home.jpg', photo, 'image/jpeg')
    await ann.write('At home')
    const shown = bob.page.locator('.message', { hasText: 'At home' }).locator('.frame img')
    await expect.poll(() => shown.evaluate(img => img.naturalHeight)).toBe(80)
    expect(stored().some(bytes => bytes.includes(shot.subarray(-100)))).toBe(true)

    await attach('home.heic', Buffer.from('GPS 52N'), 'image/heic')
    await ann.page.getByText('Location data cannot be removed.').waitFor()
    await inspect(ann, 'photo')
    expect(stored().some(bytes => bytes.includes('GPS 52N'))).toBe(false)
    await attach('home.jpg', photo, 'image/jpeg')
    for (const name of ['home.heic', 'home.jpg']) {
      await ann.page.locator('.upload', { hasText: name }).getByText('Use original file').click()
    }
    await ann.write('The originals')
    const download = bob.page.waitForEvent('download')
    await bob.page.getByRole('button', { name: /^Download home.jpg/ }).click()
    expect(readFileSync(await (await download).path())).toEqual(photo)
    await ann.page.goto(before)
  })

  it('shows an edited copy as the words of its editor, whatever the edit claims', async () => {
    await ann.go('bob')
    await bob.go('group/general')
    await api().sendMessage({ from: 'bob', to: 'ann', text: 'I approve 100 euros' })
    await ann.act('I approve 100 euros', 'Forward', 'general')
    const copy = bob.message('I approve')
    await copy.getByText(/Forwarded from .?bob.?, according to .?ann/).waitFor()
    const msgid = Number(await copy.getAttribute('data-msgid'))
    await ann.go('group/general')
    await ann.page.getByRole('main', { name: /general/ }).waitFor()
    await ann.act('I approve 100 euros', 'Edit')
    await ann.page.locator('.composer textarea').fill('I approve 900 euros')
    await ann.page.keyboard.press('Enter')
    await copy.getByText('900 euros').waitFor()
    expect(await copy.textContent()).not.toContain('Forwarded')

    const body = { text: 'I approve 5000 euros', forwarded: { from: 'bob', atMs: 1 } }
    await cluster.logicClient().edit({ uid: 'ann', group: 'general', msgid, body })
    await copy.getByText('5000 euros').waitFor()
    expect(await copy.textContent()).not.toContain('Forwarded')
    await bob.page.reload()
    await copy.getByText('5000 euros').waitFor()
    expect(await copy.textContent()).not.toContain('Forwarded')
  })

  it('removes a deleted message from the reply bar, a search, the viewer, a menu and a forward', async () => {
    const recall = async (text: string): Promise<void> => {
      const msgid = Number(await ann.message(text).getAttribute('data-msgid'))
      await cluster.logicClient().recall({ uid: 'ann', group: 'general', msgid })
    }
    await ann.go('group/general')
    await ann.write('The door code')
    await ann.act('The door code', 'Reply')
    await ann.page.keyboard.press('Control+Shift+F')
    await ann.view.getByRole('searchbox').fill('door')
    await ann.page.keyboard.press('Enter')
    await ann.view.getByText('The door code').waitFor()
    await ann.act('The door code', 'Forward')
    await ann.dialog.getByRole('textbox').waitFor()
    await recall('The door code')
    await ann.dialog.waitFor({ state: 'detached' })
    await ann.page.locator('.subject').getByText('This message was deleted').waitFor()
    await expect.poll(() => ann.page.locator('body').textContent()).not.toContain('door code')
    await ann.field.press('Escape')

    await ann.write('The safe code')
    await ann.act('The safe code')
    await ann.page.getByRole('menu', { name: /The safe code/ }).waitFor()
    await recall('The safe code')
    await ann.page.getByRole('menu').waitFor({ state: 'detached' })

    await ann.choose('Show home.jpg')
    await ann.page.locator('.stage img').waitFor()
    await recall('At home')
    await ann.dialog.waitFor({ state: 'detached' })
    await ann.page.reload()
  })

  it('sends a text and a forward after the file that was sent before them, also after a reload', async () => {
    const puts: Route[] = []
    await ann.page.route('**/v1/files/*', route =>
      route.request().method() === 'PUT' ? puts.push(route) : route.continue()
    )
    await ann.go('group/general')
    await bob.go('group/general')
    await ann.write('Order: the original')
    await attach('large.pdf', randomBytes(300_000))
    await ann.write('Order: the file')
    await ann.act('Order: the original', 'Forward', 'general')
    await ann.write('Order: the text')
    const waiting = ann.page.locator('.waiting-message')
    await waiting.getByText('Order: the text').waitFor()
    await expect.poll(() => puts.length).toBe(1)
    const hasBytes = `caches.keys().then(names => Promise.all(names.map(async name =>
      (await (await caches.open(name)).keys()).map(({ url }) => url)
    ))).then(urls => /file(%20|\\+)/.test(urls.join()))`
    await expect.poll(() => ann.page.evaluate(hasBytes)).toBe(true)
    ann.page.once('dialog', dialog => dialog.accept())
    await ann.page.reload()
    await waiting.getByText('Order: the text').waitFor()
    await expect.poll(() => puts.length).toBe(2)
    await puts[1]!.continue()
    await expect
      .poll(() => bob.message('Order:').locator('.bubble > p').allTextContents())
      .toEqual([
        'Order: the original',
        'Order: the file',
        expect.stringContaining('Forwarded from'),
        'Order: the original',
        'Order: the text'
      ])
    await ann.page.unrouteAll({ behavior: 'ignoreErrors' })
  })

  it('offers a way on when a part cannot be loaded', async () => {
    await ann.go('group/general')
    await ann.field.fill('Kept')
    await ann.page.route('**/assets/group-details-*.js', route => route.abort())
    await ann.choose('Members and settings', 'Try again')
    await ann.dialog.getByRole('button', { name: 'Reload the page' }).waitFor()
    await ann.page.unrouteAll()
    await Promise.all([ann.page.waitForEvent('load'), ann.choose('Reload the page')])
    await ann.choose('Members and settings')
    await ann.dialog.getByRole('listitem').filter({ hasText: 'bob' }).waitFor()
    await inspect(ann, 'details')
    await ann.choose('Close')
    expect(await ann.field.inputValue()).toBe('Kept')
  })

  it('has settings and dialogs in which axe-core finds nothing', async () => {
    const cleo = await visit(browser, url, problems)
    await cleo.signIn('cleo')
    await cleo.choose('Settings')
    const sections = cleo.dialog.locator('nav [aria-current]')
    await sections.first().waitFor()
    for (const section of await sections.all()) {
      await section.click()
      await cleo.dialog.locator('section > :not(.late)').first().waitFor()
      await inspect(cleo, `settings-${await section.textContent()}`)
    }
    await cleo.choose('Close', 'Groups and rooms', 'New group')
    await cleo.dialog.getByLabel('Members', { exact: true }).fill('bo')
    await cleo.dialog.getByText('bob').first().waitFor()
    await inspect(cleo, 'new-group')
    await cleo.page.close()
    await bob.go('')
    await bob.choose('Settings')
    await bob.dialog.getByLabel('Status').waitFor()
    await inspect(bob, 'settings')
  })

  it('speaks the language of the browser, or the chosen one', async () => {
    const lei = await visit(browser, url, problems, { locale: 'zh-CN' })
    const lang = () => lei.page.locator('html').getAttribute('lang')
    await lei.page.getByLabel('名称').fill('ringset')
    await lei.choose('登录')
    await lei.sees('已被保留')
    await lei.page.getByLabel('名称').fill('李雷')
    await lei.choose('登录')
    await lei.listed(/general/).click()
    await lei.sees('今天')
    await lei.choose('插入表情')
    await lei.page.getByLabel('搜索表情').fill('熊猫')
    await lei.choose('🐼', '设置', '外观')
    await lei.dialog.getByLabel('语言').waitFor()
    await inspect(lei, 'chinese')
    expect(await lang()).toBe('zh-Hans')
    await lei.dialog.getByLabel('语言').selectOption('en')
    await lei.dialog.getByLabel('Language').waitFor()
    await lei.page.reload()
    await lei.sees('Today')
    expect(await lang()).toBe('en')
  })
})
