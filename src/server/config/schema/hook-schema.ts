import { z } from 'zod'
import { count, file, listOf, milliseconds, webAddress, word, yesOrNo } from './fields.ts'

export const hook = z.strictObject({
  url: webAddress({
    about:
      'Address that is asked before a message of a user is stored. It allows, rewrites or refuses the message. See [hooks](../build/hooks.md).',
    tradeOff: 'Each message waits for it.'
  }),
  secretFile: file({
    about: 'File on each node with one `whsec_` secret per line. Each signs the requests to `url`.',
    tradeOff: 'A changed file is used within two seconds.'
  }),
  module: file({
    about: 'JavaScript module on each node whose function `beforeSend` is asked, instead of `url`.',
    tradeOff: 'It has the permissions of the node. A change needs a restart of the node.'
  }),
  rooms: yesOrNo(true, {
    about: 'Whether the hook also sees the messages of rooms.',
    tradeOff: 'A busy room makes many calls.',
    isSettable: true
  }),
  fields: yesOrNo(true, {
    about:
      'Whether the hook also sees titles and descriptions of groups, profiles, and file names.',
    tradeOff: 'Without it, users can show any text to others there.',
    isSettable: true
  }),
  exemptBots: listOf(z.string().max(64).endsWith(':bot'), 1_000, {
    about: 'The uid of a bot or a webhook whose texts the hook does not see.',
    tradeOff: 'Only such a bot shows the pieces of a streamed message before its end.',
    isSettable: true
  }),
  timeoutMs: milliseconds({
    range: { initial: 1_000, min: 10, max: 1_500 },
    about: 'Time for the answer of the hook.',
    tradeOff: 'While the hook does not respond, each message waits this long.',
    isSettable: true
  }),
  onFailure: word(['refuse', 'allow'], 'refuse', {
    about: 'What happens to a message if the hook fails or does not answer in time.',
    tradeOff:
      '`refuse`: users cannot send while the hook is down. `allow`: their messages are not examined then.',
    isSettable: true
  }),
  concurrency: count({
    range: { initial: 256, min: 4, max: 4_096 },
    about:
      'Limit of the calls of the hook that one logic has in progress. One user may have a quarter of them.',
    tradeOff:
      'Divided by the time of a call, it limits the throughput of messages. Further messages are delayed.',
    isSettable: true
  })
})

/** Whether the cluster has a hook that sees such a text of this user. */
export function hookWants(config: z.output<typeof hook>, kind: string, uid: string): boolean {
  if ((config.url ?? config.module) === undefined || config.exemptBots.includes(uid)) return false
  return kind === 'field' ? config.fields : kind !== 'room' || config.rooms
}
