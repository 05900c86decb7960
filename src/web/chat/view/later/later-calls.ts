import { type ErrorCode, RingsetError } from '@ringset/sdk/client'
import { locale, t } from '../../language/language.ts'
import { laterTexts } from '../../language/later-texts.ts'
import { explanation, isOutage, PageError } from '../../model/explanation.ts'

const ownText = (code: string): string | undefined =>
  (laterTexts().errors as Record<string, string>)[code]

/** Rethrows schedule errors as `PageError`, and others unchanged. */
export function explainSchedule(error: unknown): never {
  // The request may have arrived, even if the device is offline now.
  if (isOutage(error)) throw new PageError(laterTexts().unconfirmed)
  const text = error instanceof RingsetError && ownText(error.code)
  throw text ? new PageError(text) : error
}

/** Explains why a scheduled message failed. The code may come from a newer release. */
export function failureText(code: string): string {
  const own = code.startsWith('SCHEDULE_') ? ownText(code) : undefined
  if (code === 'MESSAGE_REFUSED') return t.errors[code]
  return own ?? explanation(new RingsetError(code as ErrorCode, code, { hasEffect: false }))
}

/** Formats a date and time in this device's time zone. */
export function momentText(atMs: number): string {
  const isThisYear = new Date(atMs).getFullYear() === new Date().getFullYear()
  return new Date(atMs).toLocaleString(locale.value, {
    weekday: 'short',
    year: isThisYear ? undefined : 'numeric',
    month: 'short',
    day: 'numeric',
    hour: 'numeric',
    minute: '2-digit'
  })
}

const aheadMaxMs = 365 * 86_400_000

export const isSchedulable = (atMs: number): boolean =>
  atMs > Date.now() && atMs < Date.now() + aheadMaxMs
