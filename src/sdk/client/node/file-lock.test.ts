import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { FileLock } from './file-lock.ts'

it('locks a file with a long path on macOS, whose socket paths end at 104 bytes', async () => {
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin')
  const folder = mkdtempSync(join(tmpdir(), 'ringset-'.repeat(15)))
  onTestFinished(() => {
    platform.mockRestore()
    rmSync(folder, { recursive: true })
  })
  const file = join(folder, 'device.json')
  const lock = await FileLock.acquire(file)
  await expect(FileLock.acquire(file)).rejects.toMatchObject({ code: 'DATA_LOCKED' })
  await lock.release()
  await (await FileLock.acquire(file)).release()
})
