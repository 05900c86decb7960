import { createHash, randomBytes } from 'node:crypto'
import { mkdtempSync, openAsBlob, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { backup, readKeyFile } from '@ringset/control/config'
import { openObjectStore, Repository } from '@ringset/operations/backup'
import { deriveSigningKeys } from '@ringset/operations/deploy'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { fetchBackup, findBackup } from '../../src/operations/backup/repository/fetch-backup.ts'
import { launchBrowser } from '../support/browser.ts'
import { BrowserPush } from '../support/browser-push.ts'
import { ClientPages } from '../support/client-page.ts'
import { CommandLine } from '../support/command-line.ts'
import { type FileCluster, filesIn, pixel, startFileCluster } from '../support/file-cluster.ts'
import { fileSuite, suiteSettings } from '../support/file-suite.ts'
import { Person } from '../support/page-person.ts'
import { signInWithProvider, startProviderCluster } from '../support/provider-cluster.ts'
import { allowLoopback, PushEndpoint } from '../support/push-endpoint.ts'
import { type Seaweed, startSeaweed } from '../support/seaweed.ts'
import { takeoverStory } from '../support/takeover-story.ts'
import { withEntryPoint } from '../support/test-cluster.ts'

let seaweed: Seaweed
let cluster: FileCluster

beforeAll(async () => {
  seaweed = await startSeaweed()
  const files = { ...suiteSettings, s3: seaweed.s3 }
  cluster = await startFileCluster({ files, entry: { signIn: 'demo' } })
})
afterAll(async () => {
  await cluster?.test.close()
  await seaweed?.close()
})

describe('files in SeaweedFS', () =>
  fileSuite(
    () => cluster,
    () => seaweed.keys()
  ))

it('Chromium uploads with progress, cancels, and shows a picture from the store', async () => {
  const pages = await ClientPages.start()
  onTestFinished(() => pages.close())
  const page = await pages.open(await pages.profile())
  const options = { uid: 'web', token: cluster.test.token('web'), entry: cluster.entries[0] }
  const outcome = await page.evaluate(`(async () => {
    const files = new sdk.Files(sdk.createClient(${JSON.stringify(options)}))
    const to = { to: 'bob' }
    const large = new Blob([new Uint8Array(5_000_000)])
    let sentBytes = 0
    await files.upload(to, large, { onProgress: progress => (sentBytes = progress.sentBytes) })
    const stop = new AbortController()
    const cancelled = await files
      .upload(to, large, { signal: stop.signal, onProgress: () => stop.abort() })
      .catch(error => error.code)
    const file = await files.upload(to, new File([new Uint8Array([${[...pixel]}])], 'dot.png'))
    const image = Object.assign(new Image(), { src: (await files.address(to, file)).url })
    await image.decode()
    return { sentBytes, cancelled, name: file.name, width: image.width }
  })()`)
  expect(outcome).toEqual({ sentBytes: 5e6, cancelled: 'CANCELLED', name: 'dot.png', width: 1 })
})

it('a restored copy changes the bucket only after its takeover', () =>
  takeoverStory(cluster, { s3: seaweed.s3 }, seaweed.keys))

it('100 MB pass with the defaults, although the entry point is killed during the upload', async () => {
  const own = await startFileCluster({})
  const folder = mkdtempSync(join(tmpdir(), 'ringset-large-'))
  onTestFinished(() => own.test.close().finally(() => rmSync(folder, { recursive: true })))
  const bytes = randomBytes(100_000_000)
  writeFileSync(join(folder, 'large'), bytes)
  const ann = await own.user('ann', own.entries.toReversed())
  const bob = await own.user('bob')
  let killed: Promise<unknown> | undefined
  const file = await ann.files.upload({ to: 'bob' }, await openAsBlob(join(folder, 'large')), {
    onProgress({ sentBytes }) {
      if (sentBytes > 30_000_000) killed ??= own.test.cluster.killNode('n2')
    }
  })
  await killed
  const { session } = await ann.client.send({ to: 'bob' }, { text: '', files: [file] })
  const hash = createHash('sha1')
  for await (const piece of (await bob.files.download(session, file)).body!) hash.update(piece)
  expect(hash.digest('hex')).toBe(createHash('sha1').update(bytes).digest('hex'))
})

it('two people sign in, find each other, exchange files while a gateway dies, and get a push', async () => {
  const config = { ...(await withEntryPoint(['s1'])), ...allowLoopback }
  const [{ test, url, close }, endpoint, browser] = await Promise.all([
    startProviderCluster(
      { ...config, files: { s3: { ...seaweed.s3, url: `${seaweed.s3.url}/team` } } },
      { ann: { name: 'Ann Lee' }, bob: { name: 'Bob Müller' } }
    ),
    PushEndpoint.start(),
    launchBrowser()
  ])
  onTestFinished(async () => {
    await browser.close()
    endpoint.close()
    await close()
  })
  const desktop = await browser.newContext({ viewport: { width: 1_280, height: 800 } })
  const phone = await browser.newContext({ viewport: { width: 390, height: 760 } })
  const push = await BrowserPush.attach(phone, url, endpoint)
  const ann = new Person(await desktop.newPage())
  const bob = new Person(await phone.newPage())
  let annsGateway = ''
  ann.page.on('websocket', socket =>
    socket.on('framereceived', () => (annsGateway = new URL(socket.url()).port))
  )
  await signInWithProvider(ann.page, url, 'ann')
  await signInWithProvider(bob.page, url, 'bob')
  await push.subscribe(bob.page)

  await ann.page.getByLabel('Search people and groups').fill('bob m')
  await ann.page.getByTitle(/Write to Bob Müller/).click()
  await ann.write('Do you have the new layout?')
  await bob.page.getByLabel('Search people and groups').fill('lee')
  await bob.listed(/Ann Lee/).click()
  const picture = { name: 'layout.png', mimeType: 'image/png', buffer: await ann.page.screenshot() }
  await bob.page.locator('[type=file]').setInputFiles(picture)
  await bob.write('Here it is')
  const width = `document.querySelector('.frame img')?.naturalWidth ?? 0`
  await expect.poll(() => ann.page.evaluate(width)).toBeGreaterThan(0)

  const bytes = randomBytes(100_000_000)
  const path = join(test.directory, 'survey.zip')
  writeFileSync(path, bytes)
  await ann.page.locator('[type=file]').setInputFiles(path)
  await ann.write('And the survey')
  await ann.page.getByRole('progressbar', { name: 'survey.zip' }).waitFor()
  const gateway = test.cluster.config.nodes.find(({ roles }) =>
    roles.some(role => role.role === 'transfer' && `${role.wsPort}` === annsGateway)
  )
  await test.cluster.killNode(gateway!.id)
  const download = bob.page.waitForEvent('download', { timeout: 90_000 })
  await bob.page.getByRole('button', { name: /^Download survey/ }).click({ timeout: 90_000 })
  expect(readFileSync(await (await download).path()).equals(bytes)).toBe(true)
  expect(await bob.page.locator('.message[data-msgid]').count()).toBe(3)
  await Promise.all([ann.picture('team'), bob.picture('team')])

  await bob.choose('Conversation menu', 'Files')
  await bob.view.getByText('2 messages').waitFor()
  await bob.view.getByLabel('From').fill('ann')
  await bob.view.getByText('Choose a suggested sender').waitFor()
  expect(await bob.view.locator('.search-results li').count()).toBe(0)
  await bob.view.locator('.chip', { hasText: 'Ann Lee' }).click()
  await bob.view.getByText('1 message').waitFor()
  await bob.view.getByRole('searchbox').fill('zip')
  await bob.page.keyboard.press('Enter')
  await bob.view.locator('mark', { hasText: 'zip' }).waitFor()
  await bob.picture('files')
  expect(await bob.violations()).toEqual([])
  await bob.view.getByLabel('Last day').fill('2020-01-01')
  await bob.view.getByText('No messages found.').waitFor()

  await bob.page.close()
  await push.stopWorker()
  await ann.write('Lunch?')
  expect(await push.notification('Lunch?')).toMatchObject({ title: 'Ann Lee' })
})

it('scheduled backups in a bucket are encrypted, incremental, repaired, pruned and restored', async () => {
  const { test, user } = await startFileCluster({})
  onTestFinished(() => test.close())
  const cli = new CommandLine(test.directory, test.directory)
  const { recipient } = await cli.json('backup', 'keygen', 'key')
  const { url, credentialsFile } = seaweed.s3
  const kept = { keepLast: 1, keepDaily: 0, keepWeekly: 0 }
  const settings = backup.parse({
    to: `${url}/nightly`,
    credentialsFile,
    recipients: [recipient],
    ...kept
  })
  writeFileSync(
    join(test.directory, 'c'),
    JSON.stringify({ ...test.cluster.config, backup: settings })
  )
  await cli.json('backup', 'signing-key', 'key', '-c', 'c')
  const run = (...words: string[]) => cli.json('backup', 'run', '-c', 'c', ...words)
  const store = openObjectStore(settings)
  const ann = await user('ann')
  const send = async (bytes: Buffer) => {
    const file = await ann.files.upload({ to: 'bob' }, new Blob([bytes]))
    return { file, bytes, ...(await ann.client.send({ to: 'bob' }, { text: '', files: [file] })) }
  }
  const large = await send(Buffer.alloc(9e6, 'plain text'))
  const recalled = await send(pixel)
  const first = await run()
  expect(first).toMatchObject({ copied: 2, pruned: [] })
  await ann.client.recall(recalled.session, recalled.msgid)
  await expect.poll(() => filesIn(test.directory), { timeout: 30_000 }).toHaveLength(1)
  expect(await run()).toMatchObject({ copied: 0, pruned: [first.name] })
  expect(await run('--unless-within', '1h')).toMatchObject({ skipped: true })
  const part = (await store.list('files/')).find(name => name.includes(large.file.id))!
  expect((await store.get(part))!.includes('plain text')).toBe(false)

  await store.put(part, randomBytes(100))
  const verify = (...words: string[]) =>
    cli.json(
      'backup',
      'verify',
      'latest',
      '--repository',
      settings.to!,
      '--s3-credentials',
      credentialsFile,
      ...words
    )
  await expect(verify()).rejects.toThrow('BACKUP_KEY_MISSING')
  await expect(verify('--recovery-key', 'key')).rejects.toThrow('BACKUP_DAMAGED')
  expect(await run('--check', '100')).toMatchObject({ copied: 1, repaired: 1 })
  expect(await store.list('files/')).toHaveLength(2)
  const identities = readKeyFile(join(test.directory, 'key'))
  const repository = new Repository(store, await deriveSigningKeys(identities))
  await fetchBackup(
    repository,
    await findBackup(repository, 'latest'),
    join(test.directory, 'out'),
    { identities }
  )
  const copy = await startFileCluster({}, join(test.directory, 'out'))
  onTestFinished(() => copy.test.close())
  const read = await (await copy.user('bob')).files.download(large.session, large.file)
  expect(large.bytes.equals(Buffer.from(await read.arrayBuffer()))).toBe(true)
  await expect(run('--data', copy.test.directory)).rejects.toThrow('NOT_IN_PRODUCTION')
})
