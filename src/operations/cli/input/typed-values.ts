/* The shared parsers of `base/input`, as parsers for options and arguments. */

import {
  readTime,
  readUsers,
  readWords,
  type TimeMeaning,
  type TypedUser,
  Unreadable
} from '@ringset/base/input'
import { InvalidArgumentError } from 'commander'

/** Runs a shared parser, and lets the command line report its error with the option's name. */
export function parsed<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error
    throw new InvalidArgumentError(`At character ${error.position + 1}: ${error.problem}.`)
  }
}

/** Parses a list that commas or spaces separate. */
export function wordList(text: string): string[] {
  return parsed(() => readWords(text))
}

/**
 * Parses a list of users. The option may also be repeated. The action gets uids, because the
 * program resolves the users before it runs.
 */
export function uidList(text: string, before: readonly TypedUser[] = []): TypedUser[] {
  return [...before, ...parsed(() => readUsers(text))]
}

function timeOf(text: string, meaning: Omit<TimeMeaning, 'nowMs'>): number {
  return parsed(() => readTime(text, { ...meaning, nowMs: Date.now() }))
}

/** Parses the start of a past period into milliseconds since 1970. */
export const startTimeMs = (text: string): number => timeOf(text, {})

/** Parses the end of a past period. A date includes that day. */
export const endTimeMs = (text: string): number => timeOf(text, { day: 'end' })

/** Parses an expiry. A date includes that day, and `never` is 0. */
export const expiryMs = (text: string): number =>
  text === 'never' ? 0 : Math.max(1, timeOf(text, { day: 'end', duration: 'ahead' }))
