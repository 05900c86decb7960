/**
 * The rules of the prose linter (`npm run prose`). Off-the-shelf linters check either Markdown or
 * comments, but much of what users read is in string literals.
 */

/** Patterns and their replacements. A space also matches a line break within a comment. */
const retired: Readonly<Record<string, string>> = {
  'also (?:if|when)': 'even if, even when',
  '(?:an|the) own': 'its own, the local, a dedicated',
  'sets? aside': 'dead-letter, quarantine, keep',
  "(?:operator's|access|lab) orders?|(?:gives?|gets?) the order to": 'command, request',
  'an ending|ended (?:access|sign-ins?|keys?|tokens?)': 'revocation, revoked',
  'files? of (?:a |the )?messages?': 'attachment',
  'older (?:copies of (?:its|their) )?folders': 'stale data directories',
  'data folders?': 'data directory',
  'stores? for files': 'file store',
  'ports? for clients(?! of)': 'client port',
  'journal of events': 'event journal',
  'conversations? of two': 'direct conversation',
  'promises? of (?:a|the) deployment': 'guarantee',
  'grey (?:releases?|rules?|versions?)': 'canary',
  '(?:process|node|program) (?:ends|dies|died|has (?:ended|died))': 'exits, crashes',
  '(?:messages|requests|bytes) a second(?! time)': 'per second',
  'log has the reason': 'log gives the reason',
  'repeat the (?:call|command|request)': 'retry',
  'time limits?': 'timeout, deadline',
  'processors?': 'CPU',
  'repetitions?': 'retry',
  figures: 'metrics, statistics',
  rights: 'permissions',
  orderly: 'graceful'
}

const rules = Object.entries(retired).map(([source, replacement]) => ({
  pattern: new RegExp(`\\b(?:${source.replaceAll(' ', '(?: |\\n[ */#]*)')})\\b`, 'gi'),
  // Some single words survive as field names in stable formats. Phrases never occur in code.
  canBeIdentifier: !source.includes(' '),
  replacement
}))

/** A use of a retired phrase. */
export interface Finding {
  readonly line: number
  readonly phrase: string
  readonly replacement: string
}

/** Finds the retired phrases in a file. `path` determines whether the text is source code. */
export function findRetiredPhrases(path: string, text: string): Finding[] {
  return rules.flatMap(({ pattern, canBeIdentifier, replacement }) =>
    [...text.matchAll(pattern)].flatMap(({ 0: phrase, index }) => {
      const line = text.slice(0, index).split('\n').length
      if (canBeIdentifier && !proseOf(path, text.split('\n')[line - 1]!).includes(phrase)) return []
      return [{ line, phrase: phrase.replaceAll(/\n[ */#]*/g, ' '), replacement }]
    })
  )
}

/** The prose in one line: for source code, only the comment and the strings of several words. */
function proseOf(path: string, line: string): string {
  const withoutNames = (text: string) => text.replaceAll(/`[^`]*`|\]\([^)]*\)|@param \w+/g, '')
  if (!/\.(tsx?|[cm]?js|dart|proto|css)$/.test(path)) return withoutNames(line)
  const parts = line.replaceAll(/\$\{[^{}]*\}/g, '').matchAll(/(['"`])(.*?)\1|(?:^ *\*|\/[/*]).*/g)
  return [...parts]
    .map(([comment, , string]) => string ?? comment)
    .filter(text => text.trim().includes(' '))
    .map(withoutNames)
    .join('\n')
}
