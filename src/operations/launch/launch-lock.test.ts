import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { expect, it, onTestFinished } from 'vitest'
import { withFolderLock } from './launch-lock.ts'

it('a refusal names the process that holds the folder', async () => {
  const folder = dataFolder(mkdtempSync(join(tmpdir(), 'ringset-lock-')))
  onTestFinished(() => rmSync(folder.root, { recursive: true }))
  const nested = withFolderLock(folder, () => withFolderLock(folder, async () => {}))
  await expect(nested).rejects.toThrow(`(pid ${process.pid})`)
})
