import type { Command } from 'commander'
import { asUser } from '../../im-session.ts'
import { type ClusterOptions, withCluster } from '../../options.ts'
import { durationText, print, printJson } from '../../output/terminal.ts'

interface SendOptions extends ClusterOptions {
  readonly as: string
  readonly to: string
}

const timeoutMs = 20_000

export function configureSend(command: Command): void {
  command
    .argument('<text>', 'text of the message')
    .requiredOption('--as <uid>', 'uid of the sender')
    .requiredOption('--to <uid>', 'uid of the receiver')
  withCluster(command, 'ringset send --as ann --to bob "hello"')
  command.action((text: string, options: SendOptions) => send(text, options))
}

async function send(text: string, options: SendOptions): Promise<void> {
  await asUser(options.as, 'send', options, {
    work: async client => {
      const startMs = performance.now()
      const { session, msgid, duplicate } = await client.send({ to: options.to }, text, {
        timeoutMs
      })
      const ms = Number((performance.now() - startMs).toFixed(2))
      if (options.json) printJson({ session, msgid, duplicate, ms })
      else print(`#${msgid} in ${session}, stored by a majority after ${durationText(ms)}`)
    }
  })
}
