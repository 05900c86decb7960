import { type ClusterOptions, wholeTime, withCluster, withControl } from '@ringset/operations/cli'
import { endText, note, print, printJson } from '@ringset/operations/terminal'
import type { Command } from 'commander'

type TokenOptions = ClusterOptions & { readonly ttl: number }

const daySeconds = 86_400

/**
 * @command user token: create a connect token for a user
 * @order 10
 * @json user token: `{token, expires}`
 */
export function configureToken(command: Command): void {
  command
    .argument('<uid>', 'uid of the user')
    .option(
      '--ttl <seconds>',
      'lifetime of the token',
      wholeTime('s', 1, 365 * daySeconds),
      daySeconds
    )
  withCluster(command, 'ringset user token ann', 'ringset user token bot-7 --ttl 3600 --json')
  command.action((uid: string, options: TokenOptions) => token(uid, options))
}

async function token(uid: string, options: TokenOptions): Promise<void> {
  const issued = await withControl(options, control =>
    control.api.issueToken({ uid, ttlSeconds: options.ttl })
  )
  const expires = new Date(issued.expiresAtMs).toISOString()
  if (options.json) return printJson({ token: issued.token, expires })
  print(issued.token)
  // Scripts call this often, and cron mails all that a job prints.
  if (process.stderr.isTTY) note(`it expires at ${endText(issued.expiresAtMs)}`)
}
