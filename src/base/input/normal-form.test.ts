import { expect, it } from 'vitest'
import { normalized } from './normal-form.ts'

it('equals `normalize` for ordinary texts', () => {
  const text = `Tiếng Việt ﾊﾟｿｺﾝ 한국어 བསྒྲུབས हिन्दी ﷺ 1️⃣ a${'\u0301\u0323'.repeat(15)}`
  for (const form of ['NFC', 'NFD', 'NFKC', 'NFKD'] as const) {
    expect(normalized(text, form)).toBe(text.normalize(form))
  }
})

it('limits the runs of each character that normalisation reorders', () => {
  let count = 0
  for (let code = 0x80; code < 0x2_0000; code++) {
    const character = String.fromCodePoint(code)
    const [first] = character.normalize('NFKD')
    // These two marks have the highest and the lowest combining class.
    const probe = `\u0345${first}\u0334`
    if (probe.normalize('NFD') === probe) continue
    count++
    expect(normalized(character.repeat(99), 'NFKD').length).toBeLessThanOrEqual(60)
  }
  expect(count).toBeGreaterThan(900)
})
