import { z } from 'zod'

/** A phone number prefix in international format. */
export const numberPrefix = z
  .string()
  .regex(/^\+\d{0,15}$/, { error: 'must be + followed by digits, in quotes' })

interface NumberRules {
  readonly allowedPrefixes: readonly string[]
  readonly deniedPrefixes: readonly string[]
}

/** Whether a number matches an allowed prefix and no denied prefix. */
export function isNumberAllowed(rules: NumberRules, number: string): boolean {
  const matches = (prefix: string): boolean => number.startsWith(prefix)
  return rules.allowedPrefixes.some(matches) && !rules.deniedPrefixes.some(matches)
}

/** Masks the middle of a phone number for the audit log. */
export const maskedNumber = (to: string): string => `${to.slice(0, 4)}…${to.slice(-2)}`
