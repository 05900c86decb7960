/**
 * The emoji for a Slack shortcode, such as `+1` or `+1::skin-tone-3`. Undefined for a custom emoji.
 */
export type EmojiOf = (name: string) => string | undefined

interface EmojiEntry {
  readonly emoji: string
  readonly shortcodes?: readonly string[]
  readonly skins?: readonly { readonly emoji: string; readonly tone: unknown }[]
}

let loading: Promise<EmojiOf> | undefined

/** Returns the emoji lookup function. The names are loaded on the first call. */
export function slackEmoji(): Promise<EmojiOf> {
  loading ??= load()
  return loading
}

async function load(): Promise<EmojiOf> {
  const data = await import('emoji-picker-element-data/en/iamcal/data.json', {
    with: { type: 'json' }
  })
  const entries: readonly EmojiEntry[] = data.default
  const byName = new Map([['simple_smile', '🙂']])
  for (const { emoji, shortcodes = [], skins = [] } of entries) {
    for (const name of shortcodes) {
      // Normalize to the chat page's form, so that identical reactions are counted together.
      byName.set(name, emoji.replace(/^(\p{Emoji_Presentation})\ufe0f$/u, '$1'))
      for (const skin of skins)
        byName.set(`${name}::skin-tone-${Number(skin.tone) + 1}`, skin.emoji)
    }
  }
  return name => byName.get(name) ?? byName.get(name.split('::')[0]!)
}
