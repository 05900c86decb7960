import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { WebhookReceiver } from '../support/receivers.ts'
import { follow, inspect, shownValue, shows, submit, teamStory } from '../support/team-story.ts'

const story = teamStory(launchBrowser)
const row = (name: RegExp) => story.admin.page.getByRole('row', { name }).first()

it('the console creates, changes and removes a webhook, but none with a private address', async () => {
  const { admin, ann } = story
  const receiver = await new WebhookReceiver().start()
  onTestFinished(() => receiver.close())
  // The cluster allows only 127.0.0.1, so this other loopback address counts as private.
  let connections = 0
  const forbidden = createServer(socket => {
    connections++
    socket.destroy()
  })
  await once(forbidden.listen(0, '127.0.0.2'), 'listening')
  onTestFinished(() => void forbidden.close())
  const { port } = forbidden.address() as AddressInfo
  await follow(admin, 'Integrations')
  await admin.choose('New webhook')
  await submit(admin, 'Save', { Name: 'crm', Address: `https://127.0.0.2:${port}/` })
  await admin.page.getByRole('alert').getByText('not public').waitFor()
  await submit(admin, 'Save', { Address: `${receiver.url}?hidden`, 'Event types': 'group.*' })
  receiver.secret = await shownValue(admin, 'Secret')
  await admin.choose('Close', 'Change crm')
  await submit(admin, 'Save', { 'Event types': 'message.*' })
  await admin.choose('Close')
  await ann.write('to the sink')
  await expect
    .poll(() => JSON.stringify(receiver.events), { timeout: 30_000 })
    .toContain('to the sink')
  expect(JSON.stringify(await story.test.newestTable())).not.toMatch(/hidden|whsec/)
  await inspect(admin, 'sinks')
  await admin.choose('Remove crm', 'Confirm')
  await shows(admin, 'No sinks.')
  expect(connections).toBe(0)
})

it('the console changes keys, settings, roles and groups, and records no secret', async () => {
  const { admin, people } = story
  const { page } = admin
  await admin.choose('New key')
  await page.getByLabel('users:read').check()
  await inspect(admin, 'key')
  await submit(admin, 'Create', { Name: 'shop' })
  const key = await shownValue(admin, 'Key')
  await admin.choose('Close', 'Change shop')
  await page.getByLabel('groups:read').check()
  await admin.choose('Continue', 'Confirm')
  await row(/shop groups:read, users:read/).waitFor()

  await follow(admin, 'Settings')
  await admin.choose('Change retention.maxCount')
  await submit(admin, 'Continue', { Value: '1' })
  await shows(admin, /Warning: this deletes .* after a grace period/)
  await admin.choose('Confirm')
  await row(/Messages kept per conversation retention.maxCount 1 changed/).waitFor()
  await row(/Maximum file size files.maxBytes 256 MiB/).waitFor()
  await inspect(admin, 'settings')

  await follow(admin, 'People')
  await page.getByLabel('Role of Dora Dahl').selectOption('viewer')
  await admin.choose('Confirm')
  await follow(admin, 'Groups')
  await row(/Design cid/i).waitFor()
  await inspect(admin, 'group-list')
  await follow(admin, 'Design')
  await admin.choose('Archive', 'Confirm')
  await people[1]!.sees('This group is archived.')

  // The log outlives an erasure, so it names an invited person by the opaque uid.
  const { accounts } = await story.test.cluster.control.api.listAccounts({})
  const bob = accounts.find(({ userName }) => userName === 'bob@example.com')!
  await follow(admin, 'Audit log')
  for (const title of [
    new RegExp(`Invite ${bob.uid}`),
    /Send events to 127/,
    /Create the API key shop/,
    /done.*role viewer|role viewer.*done/
  ])
    await row(title).waitFor()
  expect(await page.getByRole('main').textContent()).not.toMatch(new RegExp(`${key}|hidden|whsec`))
})
