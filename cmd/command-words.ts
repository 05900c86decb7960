import { RingsetError } from '@ringset/base'

/** Commands that do not exist but that users often guess, each with the ones that they mean. */
export const guessedCommands: Readonly<Record<string, readonly string[]>> = {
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

/** Throws USAGE, with a hint, for a guessed command. */
export function refuseGuessedCommand(given: readonly string[]): void {
  const guessed = Object.keys(guessedCommands).find(command => beginsWith(given, command))
  if (guessed === undefined) return
  const meant = guessedCommands[guessed]!.map(command => `\`ringset ${command}\``)
  throw new RingsetError('USAGE', `instead of \`${guessed}\`, use ${meant.join(' or ')}`)
}
