import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterConfigInput } from '@ringset/control/config'
import { createBackup, planTakeover } from '@ringset/operations/backup'
import { expect, onTestFinished } from 'vitest'
import { type FileCluster, type FileUser, startFileCluster } from './file-cluster.ts'
import { WebhookReceiver } from './receivers.ts'

const patience = { timeout: 45_000 }
const to = { to: 'val' }

export async function sendFile({ client, files }: FileUser, bytes = randomBytes(10)) {
  const file = await files.upload(to, new Blob([bytes]))
  const { session, msgid } = await client.send(to, { text: '', files: [file] })
  return { file, session, msgid, bytes }
}

/**
 * Restores a copy with the store of `original`. The copy starts as a trial, takes over, and is then
 * replaced.
 */
export async function takeoverStory(
  original: FileCluster,
  files: NonNullable<ClusterConfigInput['files']>,
  stored: () => Promise<string[]>
): Promise<void> {
  const work = mkdtempSync(join(tmpdir(), 'ringset-takeover-'))
  onTestFinished(() => rmSync(work, { recursive: true }))
  const backupDirectory = join(work, 'backup')
  const user = await original.user('uma')
  const kept = await sendFile(user)
  const deleted = [
    await sendFile(user, randomBytes(1_300_000)),
    await sendFile(user, randomBytes(0))
  ]
  await createBackup(original.test.cluster.control, backupDirectory)
  for (const { session, msgid } of deleted) await user.client.recall(session, msgid)
  for (const { file } of deleted) await expect.poll(stored, patience).not.toContain(file.id)

  const receiver = await new WebhookReceiver().start()
  onTestFinished(() => receiver.close())
  const { url, secretFile, events } = receiver
  const sink = { id: 'hook', type: 'webhook', url, secretFile } as const
  const copy = await startFileCluster({ files, events: { sinks: [sink] } }, backupDirectory)
  onTestFinished(() => copy.test.close())
  const { control } = copy.test.cluster
  const tester = await copy.user('uma')
  const canRead = async ({ session, file, bytes }: typeof kept) =>
    bytes.equals(Buffer.from(await (await tester.files.download(session, file)).arrayBuffer()))
  const inTrial = { code: 'NOT_IN_PRODUCTION' }
  expect(await canRead(kept)).toBe(true)
  await tester.client.send(to, 'during the trial')
  await tester.client.recall(kept.session, kept.msgid)
  await expect(sendFile(tester)).rejects.toMatchObject(inTrial)
  await expect(control.node('n1').calls.testSink({ sink: sink.id })).rejects.toMatchObject(inTrial)
  await expect.poll(() => copy.test.logs(['n1', 'n2']), patience).toContain('task_failed')
  await expect(planTakeover(control)).rejects.toMatchObject({ code: 'TAKEOVER_REFUSED' })
  const takeover = await planTakeover(control, { backupDirectory })
  expect(await stored()).toContain(kept.file.id)
  expect(events).toEqual([])
  await sendFile(user)

  await takeover.run()
  await copy.test.open()
  for (const one of deleted) expect(await canRead(one)).toBe(true)
  await sendFile(tester)
  await expect.poll(() => JSON.stringify(events), patience).toContain('during the trial')
  await expectReplaced(original, user)

  await (await planTakeover(original.test.cluster.control, { backupDirectory })).run()
  await original.test.open()
  await sendFile(user)
  await expectReplaced(copy, tester)
  expect((await original.test.status()).mode).toBe('production')
}

async function expectReplaced({ test }: FileCluster, user: FileUser): Promise<void> {
  const code = expect.stringMatching(/^(FILE_STORE_NOT_OWNED|NOT_IN_PRODUCTION)$/)
  await expect(sendFile(user)).rejects.toMatchObject({ code })
  await expect.poll(async () => (await test.status()).mode, patience).toBe('replaced')
}
