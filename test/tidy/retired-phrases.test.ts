import { expect, it } from 'vitest'
import { findRetiredPhrases } from './retired-phrases.ts'

it.each([
  ['page.md', '# Title\nThe Data folder is full.', 2, 'Data folder'],
  ['page.md', 'It needs two processors.', 1, 'processors'],
  ['module.ts', '/**\n * It runs also\n * if it is late.\n */', 2, 'also if'],
  ['module.ts', "run() // The user's rights aren't checked.", 1, 'rights'],
  ['module.ts', "throw new Error('no figures yet')", 1, 'figures']
])('finds a retired phrase in %s: %j', (path, text, line, phrase) => {
  expect(findRetiredPhrases(path, text)).toMatchObject([{ line, phrase }])
})

it.each([
  ['page.md', 'The field `processors` is [described here](processors.md).'],
  ['module.ts', "const { processors } = read('figures') // See `figures`."],
  ['module.ts', '// The owner configures it.']
])('accepts names and parts of words in %s: %j', (path, text) => {
  expect(findRetiredPhrases(path, text)).toEqual([])
})
