/** Compares the sample output on a page with what the program prints. */
import { kinds } from '@ringset/protocol/packets'

/** Anything with a digit, such as a time or a node's name, differs from run to run. */
const wordsOf = (text: string): string[] =>
  text.replaceAll(/\S*\d\S*/g, '').match(/[\p{L}_]+/gu) ?? []

/**
 * The words of a sample that are missing from the real output. A packet kind only has to exist,
 * because timing decides which packets a trace includes.
 */
export function outdatedWords(sample: string, output: string): string[] {
  const known = new Set([...wordsOf(output), ...Object.keys(kinds)])
  return wordsOf(sample).filter(word => !known.has(word))
}
