import { RingsetError } from '@ringset/sdk/client'
import { afterEach, expect, it, vi } from 'vitest'
import { loadLanguage, t } from '../language/language.ts'
import { explanation } from './explanation.ts'

await loadLanguage('en', [])
afterEach(() => vi.unstubAllGlobals())

it('says that the server does not respond only if nothing has responded', () => {
  const silent = new RingsetError('UNREACHABLE')
  const errors = [
    silent,
    new RingsetError('NO_ENTRY_POINT', 'Bad Gateway', { status: 502 }),
    new RingsetError('UNREACHABLE', 'the provider does not answer', { status: 503 }),
    new RingsetError('TIMEOUT', undefined, { status: 503 }),
    new TypeError('a fault of the page')
  ]
  expect(errors.map(explanation)).toEqual([
    t.errors.UNREACHABLE,
    t.causes.proxy('502'),
    t.causes.provider,
    t.errors.SET_UNAVAILABLE,
    t.otherError('a fault of the page')
  ])
  vi.stubGlobal('navigator', { onLine: false })
  expect(explanation(silent)).toBe(t.causes.offline)
})
