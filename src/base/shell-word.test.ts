import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { shellWord } from './shell-word.ts'

it('a shell reads each word back as it was', () => {
  const words = [
    'My Files/a b',
    "o'neil",
    '$HOME `id`',
    'a;b|c&d',
    '*',
    '~',
    '',
    '#1',
    'id|7',
    '上海'
  ]
  const script = `printf '%s\\n' ${words.map(shellWord).join(' ')}`
  expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(`${words.join('\n')}\n`)
  expect(shellWord('/var/lib/ringset')).toBe('/var/lib/ringset')
})
