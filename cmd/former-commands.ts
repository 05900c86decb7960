/* Version 3.0 commands and options that have been renamed or removed. */

import { RingsetError } from '@ringset/base/errors.ts'

/**
 * Former command names. They still work, so that the units, timers and scripts written for 3.0
 * survive an upgrade.
 */
export const movedCommands: Readonly<Record<string, string>> = {
  arbiter: 'node arbiter',
  archive: 'backup archive',
  autoscale: 'set autoscale',
  bot: 'app bot',
  call: 'chat call',
  check: 'chaos check',
  events: 'app events',
  files: 'deploy files',
  grey: 'app canary',
  history: 'chat history',
  import: 'user import',
  key: 'app key',
  lab: 'chaos lab',
  'lbs explain': 'route gateways',
  lbs: 'route gateways',
  machine: 'deploy machine',
  'message download': 'chat download',
  pin: 'set pin',
  pki: 'deploy pki',
  push: 'user push',
  relay: 'deploy relay',
  request: 'app request',
  roll: 'node restart',
  room: 'group room',
  router: 'set replica',
  search: 'chat search',
  sim: 'chaos sim',
  slot: 'set slot',
  table: 'route table',
  token: 'user token',
  top: 'node top',
  transfer: 'node gateway',
  webhook: 'app webhook',
  zone: 'node zone'
}

/** Former option names that still work, keyed by the command's current name. */
export const renamedOptions: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'app canary set': { '--users': '--uids' },
  'app key create': { '--rate': '--rate-limit' },
  backup: { '--from': '--repository', '--to': '--repository' },
  'chaos check': { '--without': '--skip' },
  'chaos run': { '--with': '--client' },
  'chaos sim': { '--follow': '--message', '--history': '--save-history', '--keep': '--report' },
  'chat search': { '--from': '--sender' },
  'deploy pull': { '--from': '--machine' },
  'group room set': { '--keep': '--backlog' },
  'node restart': { '--machines': '--hosts', '--sets': '--set' },
  recover: { '--from': '--history-of' },
  restore: { '--from': '--repository' },
  'set replica': { '--to': '--replica' },
  status: { '--history': '--daily' },
  upgrade: { '--machines': '--hosts', '--sets': '--set' },
  'user export': { '--files': '--save-files' },
  'user import': { '--users': '--user-map' },
  'user push quiet': { '--days': '--weekdays' },
  'user team-links': { '--revoke': '--end' }
}

/** Removed commands. They fail, because their replacements take different arguments. */
export const removedCommands: Readonly<Record<string, readonly string[]>> = {
  'arbiter recover': ['recover'],
  'backup fetch': ['restore'],
  'backup restore': ['restore'],
  'bench connections': ['bench population'],
  'bench group-sizes': ['bench population'],
  'bench groups': ['bench population'],
  'bench rooms': ['bench population'],
  'bench router': ['bench messages'],
  conversation: ['api list-conversations', 'api update-conversation', 'api mark-read'],
  'conversation notify-default': ['api update-privacy'],
  'conversation retention': ['api update-retention'],
  'deploy restore': ['restore'],
  message: ['api edit-message', 'api recall-message', 'api add-reaction'],
  'message mentions': ['api list-mentions'],
  'message pin': ['api pin-message'],
  'message pins': ['api list-pins'],
  'message save': ['api save-message'],
  'message saved': ['api list-saved'],
  'message unpin': ['api pin-message pinned=false'],
  'message unreact': ['api remove-reaction'],
  'message unsave': ['api save-message isSaved=false'],
  open: ['restore', 'recover'],
  privacy: ['api update-privacy'],
  'privacy block': ['api update-conversation settings.blocked=true'],
  'privacy unblock': ['api update-conversation settings.blocked=false'],
  profile: ['api get-profiles', 'api update-profile', 'api find-profiles'],
  resume: ['recover'],
  'set recover': ['recover'],
  takeover: ['restore'],
  thread: ['api list-threads', 'api follow-thread', 'api list-messages'],
  // These commands never existed, but users often guess them.
  logs: ['node logs'],
  restart: ['node restart'],
  'set leader': ['set replica hand-over'],
  start: ['up', 'node start'],
  stop: ['down', 'node stop'],
  'user update': ['api update-profile']
}

/** Whether a command line begins with this command's words. */
export const beginsWith = (words: readonly string[], command: string): boolean =>
  command.split(' ').every((word, i) => words[i] === word)

/**
 * Translates a command line of version 3.0. Throws USAGE, with the replacement, for a removed
 * command.
 * @param onRenamed receives a notice for each name that was translated.
 */
export function currentWords(
  given: readonly string[],
  onRenamed: (text: string) => void
): string[] {
  // A subcommand sorts after its parent, so the most specific entry wins.
  const find = (table: object, words = given): string =>
    Object.keys(table)
      .sort()
      .findLast(command => beginsWith(words, command)) ?? ''
  const [moved, removed] = [find(movedCommands), find(removedCommands)]
  if (removed.length > moved.length) {
    const replacements = removedCommands[removed]!.map(command => `\`ringset ${command}\``)
    throw new RingsetError('USAGE', `instead of \`${removed}\`, use ${replacements.join(' or ')}`)
  }
  const words = [...given]
  if (moved !== '') {
    onRenamed(`\`${moved}\` is now \`ringset ${movedCommands[moved]}\``)
    words.splice(0, moved.split(' ').length, ...movedCommands[moved]!.split(' '))
  }
  const options = Object.entries(renamedOptions[find(renamedOptions, words)] ?? {})
  for (let i = 0; i < words.length && words[i] !== '--'; i++) {
    for (const [former, current] of options) {
      if (words[i]!.split('=', 1)[0] !== former) continue
      onRenamed(`${former} is now ${current}`)
      words[i] = words[i]!.replace(former, current)
    }
  }
  return words
}
