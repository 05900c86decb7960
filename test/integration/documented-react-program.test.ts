import { connect } from '@ringset/sdk/client'
import { expect, it, onTestFinished } from 'vitest'
import { applicationScript } from '../support/application-bundle.ts'
import { launchBrowser } from '../support/browser.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { blocks, readText } from '../tidy/files.ts'

const program = blocks(readText('docs/build/react.md'), 'jsx')[0]!

it('the program in docs/build/react.md is a messenger, in under 80 lines', async () => {
  expect(program.split('\n').length).toBeLessThan(80)
  const browser = await launchBrowser()
  onTestFinished(() => browser.close())
  const cluster = await TestCluster.startSmall()
  onTestFinished(() => cluster.close())
  const entry = (await cluster.status()).entries[0]!.url.replace(/\/$/, '')
  await using bob = await connect({ entry, user: 'bob' })
  await bob.group('club').create({ title: 'Chess', members: ['ann'] })
  await bob.send({ group: 'club' }, 'Tonight?')

  const script = await applicationScript(program.replace('http://127.0.0.1:7080', entry))
  const page = await browser.newPage()
  const errors: unknown[] = []
  page.on('pageerror', error => errors.push(error))
  // A document of the entry point's origin that has no script of its own.
  await page.goto(`${entry}/v1/sign-in`)
  await page.evaluate(`document.body.innerHTML = '<div id="app"></div>'`)
  await page.evaluate(`(() => {${script}})()`)
  const inbox = () => page.locator('nav > *').allInnerTexts()
  await expect.poll(inbox).toEqual(['Inbox (1)', 'Chess: Tonight? 1'])
  await bob.send({ to: 'ann' }, 'Hello')
  await expect.poll(inbox).toEqual(['Inbox (2)', 'bob: Hello 1', 'Chess: Tonight? 1'])

  await page.getByRole('button', { name: 'Chess' }).click()
  await page.getByLabel('Message').fill('Yes')
  await page.keyboard.press('Enter')
  await expect
    .poll(() => page.locator('main p').allInnerTexts())
    .toEqual(['bob: Tonight?', 'ann: Yes'])
  await expect.poll(inbox).toEqual(['Inbox (1)', 'Chess: Yes', 'bob: Hello 1'])
  await expect
    .poll(async () => (await bob.history({ group: 'club' })).messages.at(-1)?.text)
    .toBe('Yes')
  expect(errors).toEqual([])
})
