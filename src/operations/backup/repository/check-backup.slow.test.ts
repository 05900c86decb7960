import { Readable } from 'node:stream'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { expect, it } from 'vitest'
import { checkBackup } from './check-backup.ts'
import { backupName, Repository } from './repository.ts'

const name = backupName(1e12, 'ab')

async function stored(sizeBytes: number, recipients: string[] = []) {
  const objects = new Map<string, Buffer>()
  const reads: string[] = []
  const repository = new Repository({
    put: async (key, content) => void objects.set(key, content),
    async get(key) {
      reads.push(key)
      return objects.get(key)
    },
    list: async () => [...objects.keys()],
    remove: async key => void objects.delete(key)
  })
  const content = Readable.from([Buffer.alloc(sizeBytes, 1)])
  await repository.writeParts(`backups/${name}/0`, content, recipients)
  await repository.complete(name, {
    format: 1,
    recipients,
    entries: [['set-s1', sizeBytes]],
    files: []
  })
  reads.length = 0
  return { repository, objects, reads }
}

it.each([false, true])('finds a part that was zeroed (encrypted: %s)', async isEncrypted => {
  const recipients = isEncrypted ? [await identityToRecipient(await generateX25519Identity())] : []
  const { repository, objects } = await stored(100, recipients)
  await checkBackup(repository, {})
  objects.get(`backups/${name}/0.0`)!.fill(0)
  for (const quick of [false, true]) {
    await expect(checkBackup(repository, { quick })).rejects.toMatchObject({
      code: 'BACKUP_DAMAGED'
    })
  }
})

it('a quick check reads a limited sample, which begins with the suspect', async () => {
  const { repository, reads } = await stored(65 * 1024 * 1024 + 8 * 1024 * 1024)
  const suspect = `backups/${name}/0.5`
  await checkBackup(repository, { quick: true, suspect })
  const parts = reads.filter(key => /\/0\.\d$/.test(key))
  expect(parts[0]).toBe(suspect)
  expect(parts.length).toBeLessThan(10)
}, 30_000)
