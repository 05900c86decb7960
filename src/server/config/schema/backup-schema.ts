import { bech32 } from '@scure/base'
import { z } from 'zod'
import { count, file, line, listOf, text, yesOrNo } from './fields.ts'

const kept = (initial: number, period: string) =>
  count({
    range: { initial, min: 0, max: 1_000 },
    about: `Also keep the newest backup of this many ${period} that have one, in UTC.`,
    tradeOff: 'Deleted messages and erased users remain in backups for as long.'
  })

const recipient = z
  .string()
  .refine(key => /^age1\w{58}$/.test(key) && bech32.decodeUnsafe(key) !== undefined, {
    error: 'must be a public key of age, without a typing error'
  })

/** For `ringset backup run`. */
export const backup = z.strictObject({
  to: line(1_000, {
    about:
      'The repository of [scheduled backups](../operate/backup.md#scheduled-backups): the absolute path of a folder, or the address of an S3 bucket, such as `https://s3.example.com/bucket/prefix`.',
    tradeOff: 'A repository on the machines of the cluster is lost with them.'
  }),
  isOffMachine: yesOrNo(false, {
    about:
      'States that the repository survives the loss of all machines, where ringset [cannot see that](../operate/guarantees.md#backups): on a separate volume, or because you copy it elsewhere.',
    tradeOff: '`ringset doctor` no longer warns, and cannot check your statement.'
  }),
  region: text('us-east-1', 64, {
    about: 'Region of the bucket.',
    tradeOff: 'Most stores other than that of Amazon accept the default.'
  }),
  credentialsFile: file({
    about: 'For a bucket: file with two lines, the id of the access key and its secret.',
    tradeOff: 'The key must list, read, write and delete objects.'
  }),
  recipients: listOf(recipient, 16, {
    about: 'A public key for which backups are encrypted. `ringset backup keygen` makes one.',
    tradeOff: 'Without one of the private keys, no backup can be restored.'
  }),
  keepLast: count({
    range: { initial: 3, min: 1, max: 1_000 },
    about: 'Number of the newest backups that are kept.',
    tradeOff: 'Each has all messages. The files of messages are stored once for all.'
  }),
  keepDaily: kept(7, 'days'),
  keepWeekly: kept(4, 'weeks'),
  keepMonthly: kept(0, 'months')
})

export type BackupSettings = z.output<typeof backup>
