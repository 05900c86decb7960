import type { Message } from '@ringset/sdk/client'
import { t } from '../language/language.ts'

type Shown = Pick<Message, 'content'> & { readonly isNotice?: boolean }

/**
 * The step that a notice about a call reports: `started`, `answered`, `ended`, `missed`, or `leg.`
 * and a step.
 */
export function callStepOf({ isNotice, content }: Shown): string | undefined {
  return isNotice ? /^ringset\.call\.(.+)/.exec(content.customType ?? '')?.[1] : undefined
}

export function clockText(durationMs: number): string {
  const seconds = Math.round(durationMs / 1_000)
  return `${Math.floor(seconds / 60)}:${`${seconds % 60}`.padStart(2, '0')}`
}

export function endText(reason: unknown, durationMs: number): string {
  const known = (['missed', 'declined', 'busy', 'failed'] as const).find(one => one === reason)
  return known ? t.calls[known] : `${t.calls.ended} · ${clockText(durationMs)}`
}

/** Returns the localized text of a call notice, or undefined for other messages. */
export function callText(message: Shown): string | undefined {
  const step = callStepOf(message)
  const { hasVideo, number, numbers, reason, durationMs } = message.content.fields ?? {}
  if (step === undefined) return undefined
  if (step === 'started') {
    const called = Array.isArray(numbers) ? numbers.join(', ') : number
    return t.calls[hasVideo ? 'video' : 'voice'] + (called ? ` · ${called}` : '')
  }
  const text = step.endsWith('answered') ? t.calls.answered : endText(reason, Number(durationMs))
  return step.startsWith('leg.') ? `${number} · ${text}` : text
}
