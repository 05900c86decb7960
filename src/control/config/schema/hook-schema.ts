import { z } from 'zod'
import { count, file, listOf, milliseconds, webAddress, word, yesOrNo } from './fields.ts'

export const hook = z.strictObject({
  url: webAddress({
    about:
      "URL that is called before a user's message is stored. It can allow, rewrite or reject the message. See [hooks](../build/hooks.md).",
    tradeOff: 'The call adds latency to every message.'
  }),
  secretFile: file({
    about:
      'File on each node with one `whsec_` secret per line. Requests to `url` are signed with ' +
      'each secret.',
    tradeOff: 'A changed file is reloaded within two seconds.'
  }),
  module: file({
    about: 'JavaScript module on each node whose `beforeSend` function is called instead of `url`.',
    tradeOff: "The module runs with the node's permissions. Changing it requires a node restart."
  }),
  rooms: yesOrNo(true, {
    about: 'Whether the hook also sees room messages.',
    tradeOff: 'A busy room generates many hook calls.',
    isSettable: true
  }),
  fields: yesOrNo(true, {
    about: 'Whether the hook also sees group titles and descriptions, profiles, and file names.',
    tradeOff: 'When disabled, these fields are not moderated.',
    isSettable: true
  }),
  exemptBots: listOf(z.string().max(64).endsWith(':bot'), 1_000, {
    about: 'The uid of a bot or a webhook whose messages bypass the hook.',
    tradeOff: 'Only exempt bots can display a streamed message before it is complete.',
    isSettable: true
  }),
  timeoutMs: milliseconds({
    range: { initial: 1_000, min: 10, max: 1_500 },
    plausible: ['50ms', '1500ms'],
    about: 'Timeout for each hook call.',
    tradeOff: 'While the hook is unresponsive, each message waits this long.',
    isSettable: true
  }),
  onFailure: word(['refuse', 'allow'], 'refuse', {
    about: 'What happens to a message if the hook fails or times out.',
    tradeOff:
      '`refuse`: users cannot send while the hook is down. `allow`: their messages are delivered unchecked.',
    isSettable: true
  }),
  concurrency: count({
    range: { initial: 256, min: 4, max: 4_096 },
    about:
      'Maximum number of concurrent hook calls per logic. A single user may use up to a quarter of them.',
    tradeOff:
      "Throughput is limited to this value divided by the hook's latency. Excess messages are delayed.",
    isSettable: true
  })
})

/** Whether a configured hook applies to this kind of text from this user. */
export function hookWants(config: z.output<typeof hook>, kind: string, uid: string): boolean {
  if ((config.url ?? config.module) === undefined || config.exemptBots.includes(uid)) return false
  return kind === 'field' ? config.fields : kind !== 'room' || config.rooms
}
