import { dataFolder } from '@ringset/control/config'
import { createBackup } from '@ringset/operations/backup'
import { expect, it, onTestFinished } from 'vitest'
import { restoreBackup } from '../../src/operations/backup/restore-backup.ts'
import { launchBrowser, storedTexts } from '../support/browser.ts'
import { Person } from '../support/page-person.ts'
import { temporaryFolder } from '../support/revocations/site.ts'
import { TestCluster } from '../support/test-cluster.ts'

it('names the time of a restore, and shows the lost messages until access to them ends', async () => {
  const [browser, former] = await Promise.all([launchBrowser(), TestCluster.startSmall()])
  onTestFinished(() => Promise.all([browser.close(), former.close()]).then(() => {}))
  const { api } = former.cluster.control
  await api.createGroup({ group: 'club', owner: 'bob', members: ['ann'] })
  await api.sendMessage({ from: 'bob', to: 'ann', text: 'In the backup' })
  const page = await (await browser.newContext({ locale: 'en-US' })).newPage()
  await page.goto((await former.status()).entries[0]!.url)
  await new Person(page).signIn('ann')
  await expect.poll(() => storedTexts(page)).toContain('Welcome')
  const backupDirectory = temporaryFolder()
  await createBackup(former.cluster.control, backupDirectory)
  await api.createGroup({ group: 'late', owner: 'bob', members: ['ann'] })
  for (const place of [{ to: 'ann' }, { group: 'club' }, { group: 'late' }]) {
    const text = `Lost in ${place.group ?? 'private'}`
    await api.sendMessage({ from: 'bob', ...place, text })
    // The text is in the conversation's history, and in its preview.
    await expect.poll(async () => (await storedTexts(page)).split(text).length).toBeGreaterThan(2)
  }

  await former.killAll()
  const [{ configFile }, dataDirectory] = [dataFolder(former.directory), temporaryFolder()]
  const places = { backupDirectory, configFile, dataDirectory, secretsDirectory: former.directory }
  const { manifest } = await restoreBackup(places)
  const restored = await TestCluster.startIn(dataDirectory, configFile)
  onTestFinished(() => restored.close())
  await restored.open()
  await page.reload()
  const show = page.getByRole('button', { name: 'Show 3 saved on this device' })
  await show.waitFor()

  await expect.poll(() => storedTexts(page)).toContain('restoredToMs')
  await page.reload()
  await show.click()
  const shown = async () =>
    (await page.locator('.lost-messages article p').allTextContents()).sort()
  await expect.poll(shown).toEqual(['Lost in club', 'Lost in late', 'Lost in private'])
  await restored.cluster.control.api.removeGroupMembers({ group: 'club', uids: ['ann'] })
  await expect.poll(shown).toEqual(['Lost in late', 'Lost in private'])
  await expect.poll(() => storedTexts(page)).not.toContain('Lost in club')
  const day = new Date(manifest.atMs).toLocaleDateString('en-US', { dateStyle: 'medium' })
  expect(await page.locator('.restore-notice').textContent()).toContain(`restored to ${day}`)
  await restored.cluster.control.api.banUser({ uid: 'ann' })
  await expect.poll(() => storedTexts(page)).not.toContain('Lost in')
})
