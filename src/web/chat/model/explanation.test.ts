import { errorCodes, toolErrors } from '@ringset/base'
import { handlerErrors, serverErrors } from '@ringset/base/testing'
import { type ErrorCode, RingsetError } from '@ringset/sdk/client'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { callTexts } from '../language/call-texts.ts'
import { chineseFactorTexts, englishFactorTexts } from '../language/factor-texts.ts'
import { type Language, languages, loadLanguage, t } from '../language/language.ts'
import { laterTexts } from '../language/later-texts.ts'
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
    t.causes.pageFault('a fault of the page')
  ])
  vi.stubGlobal('navigator', { onLine: false })
  expect(explanation(silent)).toBe(t.causes.offline)
})

/** The codes that get a general text, because a user of the page cannot cause or resolve them. */
const general = [
  ...Object.keys({ ...serverErrors, ...toolErrors, ...handlerErrors }),
  // Faults of a program or a connection.
  ...`INTERNAL CANCELLED UNSUPPORTED BAD_FRAME UNKNOWN_KIND UNEXPECTED_PACKET HANDSHAKE_TIMEOUT
    SLOW_CONSUMER IDLE_TIMEOUT MOVED NO_TABLE UNSUPPORTED_MESSAGE DUPLICATE_EXPIRED
    MESSAGE_ID_REUSED TOO_MANY_KEYS OUT_OF_ORDER WRONG_PORT CLIENT_CLOSED STORE_DAMAGED
    CONFIG_INVALID FORMAT_TOO_NEW HTTP_FAILED`.split(/\s+/),
  // Bots, imports and MQTT.
  ...`STREAM_ENDED USER_ERASED CONVERSATION_IN_USE TIME_ADJUSTED BAD_TOPIC
    TOO_MANY_SUBSCRIPTIONS`.split(/\s+/),
  // The page continues with the second factor.
  'SECOND_FACTOR_REQUIRED'
]
const factorTexts = { en: englishFactorTexts, zh: chineseFactorTexts }
/** Advice is a second sentence in English, and a request in Chinese. */
const advice: Record<Language, RegExp> = { en: /\. [A-Z]/, zh: /请/ }

describe.for(Object.keys(languages) as Language[])('the errors in %s', language => {
  const codes = Object.keys(errorCodes) as ErrorCode[]
  async function textsByCode(): Promise<[ErrorCode, string][]> {
    await loadLanguage(language, [])
    const ofScreens: Record<string, string> = {
      ...callTexts().errors,
      ...laterTexts().errors,
      ...factorTexts[language].errors
    }
    return codes.map(code => [code, ofScreens[code] ?? explanation(new RingsetError(code))])
  }

  it('have a text for each code that a user can resolve', async () => {
    const lacking = (await textsByCode()).filter(([code, text]) => text.includes(code))
    expect(lacking.map(([code]) => code).filter(code => !general.includes(code))).toEqual([])
  })

  it('say what to do next, whatever the code', async () => {
    expect((await textsByCode()).filter(([, text]) => !advice[language].test(text))).toEqual([])
  })

  it('never begin with the output of a checker, but do with the reason of a hook', async () => {
    await loadLanguage(language, [])
    const raw = 'body/name must be string'
    const shown = codes.filter(code => explanation(new RingsetError(code, raw)).startsWith(raw))
    expect(shown).toEqual(['MESSAGE_REFUSED'])
  })
})
