import { signal } from '@preact/signals'
import dataUrl from 'emoji-picker-element-data/en/iamcal/data.json?url'

const retryMs = 30_000
/** Matches shortcodes, except inside a time, an address or a name such as `std::vector::size`. */
const shortcodeRun = /(?<![a-z\d:])(?::[a-z\d_+-]{1,60}:)+(?![a-z\d:])/gi

const known = signal<ReadonlyMap<string, string>>(new Map())
let triedAtMs = 0

/** Maps Slack shortcodes to emoji. Loaded on first access. */
export function shortcodes(): ReadonlyMap<string, string> {
  if (known.peek().size === 0 && Date.now() - triedAtMs > retryMs) {
    triedAtMs = Date.now()
    // Shortcodes stay plain text until the emoji data has loaded.
    load().catch(() => {})
  }
  return known.value
}

async function load(): Promise<void> {
  const all: { emoji: string; shortcodes?: string[] }[] = await (await fetch(dataUrl)).json()
  known.value = new Map(
    all.flatMap(({ emoji, shortcodes: names = [] }) =>
      names.map(name => [name, emoji.replace(/^(\p{Emoji_Presentation})\ufe0f$/u, '$1')] as const)
    )
  )
}

/** Replaces shortcodes such as `:tada:` with their emoji. */
export function withEmoji(text: string): string {
  return text.replace(shortcodeRun, run =>
    run.replace(/:([^:]+):/g, (code, name) => shortcodes().get(name) ?? code)
  )
}
