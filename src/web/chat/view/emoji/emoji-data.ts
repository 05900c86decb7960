import englishUrl from 'emoji-picker-element-data/en/cldr-native/data.json?url'
import chineseUrl from 'emoji-picker-element-data/zh/cldr-native/data.json?url'
import type { Language } from '../../language/language.ts'

export interface Emoji {
  readonly emoji: string
  /** The emoji's name. */
  readonly annotation: string
  readonly tags?: readonly string[]
  readonly group: number
  /** The Unicode Emoji version that introduced it. */
  readonly version: number
  readonly skins?: readonly { emoji: string; tone: unknown; version: number }[]
}

const urls: Record<Language, string> = { en: englishUrl, zh: chineseUrl }
const loaded = new Map<Language, readonly Emoji[]>()
/** The group of skin tones and hair styles, which are components rather than complete emoji. */
const componentGroup = 2

/** Loads the emoji that this device can display, in Unicode order. */
export async function loadEmoji(language: Language): Promise<readonly Emoji[]> {
  if (!loaded.has(language)) {
    const all: Emoji[] = await (await fetch(urls[language])).json()
    const newest = newestVersion(all)
    const shown = all
      .filter(({ group, version }) => group !== componentGroup && version <= newest)
      .map(emoji => ({
        ...emoji,
        // Use the form that keyboards produce, so that identical reactions are counted together.
        emoji: emoji.emoji.replace(/^(\p{Emoji_Presentation})\ufe0f$/u, '$1'),
        skins: emoji.skins?.filter(({ version }) => version <= newest) ?? []
      }))
    loaded.set(language, shown)
  }
  return loaded.get(language)!
}

/**
 * Finds the emoji whose name or keywords contain all typed words; a whole name or word comes first.
 */
export function findEmoji(all: readonly Emoji[], typed: string): Emoji[] {
  const wanted = typed.toLowerCase().trim()
  const words = wanted.split(/\s+/)
  const rank = ({ annotation, tags }: Emoji): number =>
    annotation === wanted
      ? 0
      : tags?.includes(wanted) || annotation.startsWith(`${wanted} `)
        ? 1
        : 2
  return all
    .filter(({ annotation, tags = [] }) => {
      const text = `${annotation} ${tags.join(' ')}`.toLowerCase()
      return words.every(word => text.includes(word))
    })
    .sort((a, b) => rank(a) - rank(b))
}

/**
 * Detects the newest supported emoji version. A font draws supported emoji in colour, and
 * unsupported ones in the text colour.
 */
function newestVersion(all: readonly Emoji[]): number {
  const context = new OffscreenCanvas(32, 32).getContext('2d', { willReadFrequently: true })
  if (!context) return Number.POSITIVE_INFINITY
  context.font = `24px ${getComputedStyle(document.body).getPropertyValue('--emoji')}`
  const isShown = ({ emoji }: Emoji): boolean => {
    context.clearRect(0, 0, 32, 32)
    context.fillText(emoji, 0, 24)
    const isColoured = context.getImageData(0, 0, 32, 32).data.some((v, i) => i % 4 < 3 && v > 64)
    // Check the width, because a sequence that the font lacks is drawn as several emoji.
    return isColoured && context.measureText(emoji).width < 40
  }
  const firsts = new Map(all.toReversed().map(emoji => [emoji.version, emoji]))
  const versions = [...firsts.values()].filter(isShown).map(({ version }) => version)
  return versions.length > 0 ? Math.max(...versions) : Number.POSITIVE_INFINITY
}
