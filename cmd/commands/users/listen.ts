import { RingsetError } from '@ringset/base'
import {
  asUser,
  type ClusterOptions,
  changeJson,
  changeLine,
  messageJson,
  messageLine,
  seconds,
  wholeNumber,
  withCluster
} from '@ringset/operations/cli'
import { note, print, printJsonLine, StopSignals } from '@ringset/operations/terminal'
import type { Command } from 'commander'

interface ListenOptions extends ClusterOptions {
  readonly as: string
  readonly count?: number
  readonly timeout?: number
  readonly changes?: true
}

/**
 * @command listen: print messages as they arrive
 * @order 200
 * @json listen: one message per line: `{session, msgid, from, deviceId, clientMsgId, type, body,
 * at}` (`bodyBase64` instead of `body` for bodies that are not text), and if present the parts of
 * [structured content](../build/client.md#structured-content), `editedAt`, `recalled`, `pinned`
 * and `reactions`. With `--changes` also `{session, msgid, from, at, kind, …}`
 */
export function configureListen(command: Command): void {
  command
    .requiredOption('--as <uid>', 'uid of the receiver')
    .option('--count <n>', 'stop after this number of messages', wholeNumber(1, 1_000_000_000))
    .option('--timeout <seconds>', 'stop after this time; fail if --count was not reached', seconds)
    .option('--changes', 'with --json: also print edits, reactions and group changes')
  withCluster(
    command,
    'ringset listen --as bob',
    'ringset listen --as bob --count 1 --timeout 10 --json'
  )
  command.action((options: ListenOptions) => listen(options))
}

async function listen(options: ListenOptions): Promise<void> {
  const { count = Number.POSITIVE_INFINITY, json } = options
  using signals = new StopSignals()
  const enough = new AbortController()
  let received = 0
  let timedOut = false
  await asUser(options.as, 'listen', options, {
    enough: enough.signal,
    listener: message => {
      if (message.type !== 'break') received += 1
      if (json) printJsonLine(messageJson(message))
      else print(messageLine(message))
      if (received >= count) enough.abort()
    },
    onChange: change => {
      if (!json) print(changeLine(change))
      else if (options.changes) printJsonLine(changeJson(change))
    },
    work: async (_client, lost) => {
      if (!json) note(`listening as ${options.as}; press Ctrl-C to exit`)
      timedOut = await waited([signals.stop, enough.signal, lost], options.timeout)
    }
  })
  if (timedOut && Number.isFinite(count)) {
    const text = `${received} of ${count} messages arrived within ${options.timeout} s`
    throw new RingsetError('TIMEOUT', text, { received })
  }
}

/** Resolves with true after the timeout, or with false if a signal aborts first. */
export function waited(
  signals: readonly AbortSignal[],
  timeoutSeconds: number | undefined
): Promise<boolean> {
  return new Promise(resolve => {
    const end = (timedOut: boolean) => {
      clearTimeout(timer)
      resolve(timedOut)
    }
    const timer =
      timeoutSeconds === undefined
        ? undefined
        : setTimeout(() => end(true), Math.min(timeoutSeconds * 1000, 2 ** 31 - 1))
    for (const signal of signals) {
      if (signal.aborted) end(false)
      else signal.addEventListener('abort', () => end(false), { once: true })
    }
  })
}
