import { signal } from '@preact/signals'
import { type ErrorCode, RingsetError, Schedule } from '@ringset/sdk/client'
import { locale } from '../../language/language.ts'
import { laterTexts } from '../../language/later-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { explanation, PageError } from '../../model/explanation.ts'

/** Counts the attempts of this page to change the schedule. The list is read again after each. */
export const scheduleChanges = signal(0)

const ownText = (code: string): string | undefined =>
  (laterTexts().errors as Record<string, string>)[code]

/** Rejects with a `PageError` for the errors of the schedule. */
export async function changeSchedule<T>(
  chat: Chat,
  change: (schedule: Schedule) => Promise<T>
): Promise<T> {
  try {
    return await change(new Schedule(chat.client))
  } catch (error) {
    const text = error instanceof RingsetError && ownText(error.code)
    throw text ? new PageError(text) : error
  } finally {
    scheduleChanges.value++
  }
}

/** Why a scheduled message has failed. A later release may have stored the code. */
export function failureText(code: string): string {
  if (code.startsWith('SCHEDULE_')) return ownText(code) ?? code
  return explanation(new RingsetError(code as ErrorCode, code))
}

/** The day and the time, in the zone of this device. */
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
