import { bech32 } from '@scure/base'
import { z } from 'zod'
import { count, file, line, listOf, text, yesOrNo } from './fields.ts'

const kept = (initial: number, period: string) =>
  count({
    range: { initial, min: 0, max: 1_000 },
    about:
      `Number of ${period} (UTC) for which the last backup of each period is also kept. ` +
      'Periods without a backup do not count.',
    tradeOff: 'Deleted messages and erased users remain in backups for the same period.'
  })

const recipient = z
  .string()
  .refine(key => /^age1\w{58}$/.test(key) && bech32.decodeUnsafe(key) !== undefined, {
    error:
      'must be an X25519 age public key, as `ringset backup keygen` prints it. Check for typos; SSH and post-quantum keys are not supported'
  })

/** The settings for `ringset backup run`. */
export const backup = z.strictObject({
  to: line(1_000, {
    about:
      'The repository of [scheduled backups](../operate/backup.md#scheduled-backups): the absolute path of a folder, or the address of an S3 bucket, such as `https://s3.example.com/bucket/prefix`.',
    tradeOff: "A repository on the cluster's own machines is lost with them."
  }),
  isOffMachine: yesOrNo(false, {
    about:
      'Declares that the repository survives the loss of all machines, when ringset [cannot detect this](../operate/backup.md#backup-health): because it is on a separate volume, or because you copy it elsewhere.',
    tradeOff: '`ringset doctor` no longer warns, but cannot verify the claim.'
  }),
  region: text('us-east-1', 64, {
    about: 'Region of the bucket.',
    tradeOff: 'Most stores other than Amazon S3 accept the default.'
  }),
  credentialsFile: file({
    about:
      'For a bucket: a file with the access key id on the first line and the secret key on the ' +
      'second.',
    tradeOff: 'The key needs permission to list, read, write and delete objects.'
  }),
  recipients: listOf(recipient, 16, {
    about:
      'An X25519 age public key used to encrypt backups. `ringset backup keygen` generates one.',
    tradeOff: 'Without one of the private keys, no backup can be restored.'
  }),
  keepLast: count({
    range: { initial: 3, min: 1, max: 1_000 },
    about: 'Number of recent backups to keep.',
    tradeOff:
      'Each backup contains all messages. Attachments are stored once and shared between backups.'
  }),
  keepDaily: kept(7, 'days'),
  keepWeekly: kept(4, 'weeks'),
  keepMonthly: kept(0, 'months')
})

export type BackupSettings = z.output<typeof backup>
