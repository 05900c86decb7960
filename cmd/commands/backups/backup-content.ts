import { RingsetError } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import type { BackupOptions } from '@ringset/operations/backup'
import { type ClusterOptions, wholeNumber, withControl } from '@ringset/operations/cli'
import { StopSignals } from '@ringset/operations/terminal'
import type { Command } from 'commander'

/** The code that `backup create` and `backup run` share. */

export interface CreateOptions extends ClusterOptions {
  readonly maxRate?: number
  readonly files: boolean
  readonly archive: boolean
  readonly acceptLoss?: boolean
}

const mebibyte = 1024 * 1024

export function withContent(command: Command): Command {
  return command
    .option('--max-rate <MiB/s>', 'rate limit for reading from each set', wholeNumber(1, 100_000))
    .option('--no-archive', 'omit the messages that are stored only in the archive')
    .option('--no-files', 'omit attachments')
    .option('--accept-loss', 'record missing files and messages as lost')
}

/** Runs `work` until Ctrl-C. */
export async function withBackup<T>(
  options: CreateOptions,
  work: (control: ClusterControl, content: BackupOptions) => Promise<T>
): Promise<T> {
  using signals = new StopSignals()
  const cancelled = new AbortController()
  signals.stop.addEventListener('abort', () => {
    cancelled.abort(new RingsetError('CANCELLED', 'the backup was cancelled'))
  })
  const bytesPerSecond = options.maxRate && options.maxRate * mebibyte
  return await withControl(options, control =>
    work(control, {
      bytesPerSecond,
      withoutArchive: !options.archive,
      withoutFiles: !options.files,
      acceptsLoss: options.acceptLoss,
      signal: cancelled.signal
    })
  )
}
