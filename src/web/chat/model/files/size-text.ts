import { locale } from '../../language/language.ts'

const units = ['B', 'KB', 'MB', 'GB', 'TB']

/** Formats a size, such as "340 KB" or "1.2 MB". */
export function sizeText(sizeBytes: number): string {
  const power = Math.min(Math.floor(Math.log2(Math.max(sizeBytes, 1)) / 10), units.length - 1)
  const size = sizeBytes / 1024 ** power
  const maximumFractionDigits = size < 10 ? 1 : 0
  return `${size.toLocaleString(locale.value, { maximumFractionDigits })} ${units[power]}`
}

/** Formats a duration, such as "0:07" or "75:30". */
export function durationText(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  return `${Math.floor(seconds / 60)}:${`${seconds % 60}`.padStart(2, '0')}`
}
