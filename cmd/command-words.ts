import { RingsetError } from '@ringset/base/errors.ts'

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

/** Returns the words to parse. Throws USAGE, with a hint, for a guessed command. */
export function commandWords(given: readonly string[]): string[] {
  const guessed = Object.keys(guessedCommands).find(command => beginsWith(given, command))
  if (guessed !== undefined) {
    const meant = guessedCommands[guessed]!.map(command => `\`ringset ${command}\``)
    throw new RingsetError('USAGE', `instead of \`${guessed}\`, use ${meant.join(' or ')}`)
  }
  // The relay units of 4.1.0 call this, and `upgrade` does not reach the machines of relays.
  return beginsWith(given, 'relay run') ? ['deploy', ...given] : [...given]
}
