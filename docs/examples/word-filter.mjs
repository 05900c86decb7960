// A hook that masks some words and refuses others. See docs/build/hooks.md.
//
//   hook:
//     module: /etc/ringset/secrets/word-filter.mjs

const masked = patternOf(['darn', 'heck', '笨蛋'])
const refused = patternOf(['free crypto'])

/** Matches whole words in any case. Chinese has no spaces, so its words match anywhere. */
function patternOf(words) {
  const letter = String.raw`[\p{Script=Latin}\p{Script=Cyrillic}\p{Script=Greek}\p{N}]`
  const choices = words.map(word => {
    const escaped = word.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&').replaceAll(' ', '\\s+')
    return /\p{Script=Han}/u.test(word) ? escaped : `(?<!${letter})${escaped}(?!${letter})`
  })
  return new RegExp(choices.join('|'), 'giu')
}

export function beforeSend({ text, data }) {
  // A sender can declare a text as bytes, and the SDK still decodes it.
  const shown = data === undefined ? text : new TextDecoder().decode(data)
  // `normalize` takes quadratic time for a run of combining marks. No language has more than 30.
  const bounded = shown.replace(/([\p{M}\uff9e\uff9f]{2,30})[\p{M}\uff9e\uff9f]*/gu, '$1')
  // Wide letters and invisible characters must not hide a word. U+FDFA would become 18 letters.
  const plain = bounded
    .replace(/[^\ufdfa]+/g, part => part.normalize('NFKC'))
    .replace(/\p{Default_Ignorable_Code_Point}/gu, '')
  if (plain.search(refused) >= 0) return { action: 'refuse', reason: 'Advertising is not allowed.' }
  const clean = plain.replace(masked, word => '*'.repeat([...word].length))
  if (clean === plain) return { action: 'allow' }
  return data === undefined
    ? { action: 'rewrite', text: clean }
    : { action: 'refuse', reason: 'The data contains a forbidden word.' }
}
