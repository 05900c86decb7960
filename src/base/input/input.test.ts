import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { fileText } from './file-text.ts'
import { readList, readWords } from './list.ts'
import { readTime } from './time.ts'
import { Unreadable } from './unreadable.ts'
import { readUser, readUsers, userText } from './user.ts'

const seeded = { seed: 2_027, numRuns: 500 }
const blank = fc.constantFrom('', ' ', '  ', '\u00a0', '\u200b', '\ufeff', '\u3000')
const nowMs = Date.UTC(2027, 0, 5, 12)

function positionOf(read: () => unknown) {
  try {
    read()
  } catch (error) {
    if (error instanceof Unreadable) return error.position
    throw error
  }
  return undefined
}

const plainUid = fc.stringMatching(/^[a-zA-Z0-9ü李][a-zA-Z0-9ü李.@'_ -]{0,14}[a-z0-9]$/)
const anyUid = fc.string({ unit: 'grapheme-ascii', minLength: 1, maxLength: 20 })
const spelledUser = fc.oneof(
  fc
    .tuple(plainUid, fc.constantFrom('_', '<_>', 'Ann Lee <_>', '"Lee, Ann" < _ >'))
    .map(([name, form]) => ({ text: form.replace('_', () => name), user: { name, kind: 'uid' } })),
  plainUid.map(name => ({ text: `@${name}`, user: { name, kind: 'handle' } })),
  plainUid.map(name => ({ text: `@@${name}`, user: { name: `@${name}`, kind: 'uid' } })),
  anyUid.map(name => ({ text: `"${name.replaceAll('"', '""')}"`, user: { name, kind: 'exact' } }))
)

describe('a user', () => {
  it('is the same in every spelling', async () => {
    const property = fc.property(blank, spelledUser, blank, (before, { text, user }, after) => {
      expect(readUser(before + text + after)).toEqual(user)
    })
    await fc.assert(property, seeded)
    expect(readUser('mailto:ann@x.org').name).toBe('ann@x.org')
    expect(readUser('“ann”')).toEqual({ name: 'ann', kind: 'exact' })
  })

  it('is read as it is written', async () => {
    const property = fc.property(anyUid, uid => {
      expect(readUsers(userText(uid))).toEqual([
        { name: uid, kind: expect.not.stringMatching('handle') }
      ])
    })
    await fc.assert(property, seeded)
  })

  it.each([
    ['', 0],
    ['@', 1],
    ['ann,bob', 3],
    [' ann；bob', 4],
    ['ann@x.org <bob@x.org>', 10],
    ['"ann', 0],
    ['<ann', 0],
    ['a\u001b[2J', 1],
    ['ü'.repeat(33), 0]
  ])('%j is refused at %i', (text, position) => {
    expect(positionOf(() => readUser(text))).toBe(position)
  })
})

describe('a list', () => {
  const between = fc.constantFrom(',', ', ', ' ,', ';', '，', '、', '\n', '\r\n', '\t', ',,', ',\n')

  it('of users has the same items with every separator', async () => {
    const items = fc.array(fc.tuple(spelledUser, between), { minLength: 1, maxLength: 6 })
    const property = fc.property(items, all => {
      const text = all.map(([{ text }, after]) => text + after).join('')
      expect(readUsers(text)).toEqual(all.map(([{ user }]) => user))
    })
    await fc.assert(property, seeded)
  })

  it('of words is also split at spaces', async () => {
    const items = fc.array(fc.tuple(fc.nat(), fc.oneof(between, fc.constantFrom(' ', '\u00a0'))))
    const property = fc.property(items, all => {
      const text = `7 ${all.flat().join('')}`
      expect(readWords(text, Number)).toEqual([7, ...all.map(([number]) => number)])
    })
    await fc.assert(property, seeded)
  })

  it('reports the position in the whole text', () => {
    expect(positionOf(() => readUsers('ann, b\0b'))).toBe(6)
    expect(positionOf(() => readUsers('ann, "bob, cy'))).toBe(5)
    expect(positionOf(() => readList(' , ', String))).toBe(0)
  })
})

describe('a time', () => {
  it('is the same in every spelling and in every zone of the machine', async () => {
    vi.stubEnv('TZ', 'America/Los_Angeles')
    onTestFinished(() => void vi.unstubAllEnvs())
    const zone = fc.constantFrom<[string, number]>(
      ['', 0],
      ['Z', 0],
      ['z', 0],
      [' UTC', 0],
      ['+02:00', 120],
      [' +0530', 330],
      ['-08:00', -480]
    )
    const minutes = fc.integer({ min: 1_440, max: 99_000_000 })
    const shape = fc.tuple(fc.constantFrom('T', 't', ' '), fc.constantFrom(16, 19, 23), blank)
    const property = fc.property(minutes, zone, shape, (at, [suffix, offset], [t, length, pad]) => {
      const shown = new Date((at + offset) * 60_000).toISOString().slice(0, length)
      expect(readTime(pad + shown.replace('T', t) + suffix + pad, { nowMs })).toBe(at * 60_000)
    })
    await fc.assert(property, seeded)
  })

  it('completes a date and a duration as its field says', () => {
    expect(readTime('2026-12-01', { nowMs })).toBe(Date.UTC(2026, 11, 1))
    expect(readTime('2026-12-31', { nowMs, day: 'end' })).toBe(Date.UTC(2027, 0, 1))
    expect(readTime('2026-12-31 9:30', { nowMs, day: 'end' })).toBe(Date.UTC(2026, 11, 31, 9, 30))
    expect(readTime('2026-12-01', { nowMs, zone: 'device' })).toBe(+new Date(2026, 11, 1))
    expect(readTime('2h', { nowMs })).toBe(nowMs - 7_200_000)
    expect(readTime('2 h', { nowMs, duration: 'ahead' })).toBe(nowMs + 7_200_000)
    expect(readTime('now', { nowMs })).toBe(nowMs)
  })

  it.each([
    ['2027-04-31', 8],
    ['2027-02-29T10:00Z', 8],
    ['2027-13-01', 5],
    ['0027-01-01', 0],
    ['2027-01-01 24:00', 11],
    ['2027-01-01 5:00 pm', 15],
    ['2027-01-01T10:00 CET', 16],
    ['2027-01-01T10:00+25:00', 16],
    ['01/02/2027', 0],
    ['1798761600', 0],
    ['-2h', 0],
    ['6M', 0]
  ])('%j is refused at %i', (text, position) => {
    expect(positionOf(() => readTime(text, { nowMs }))).toBe(position)
  })
})

it('any text gives a value, or an error with a position in it', async () => {
  const pieces = fc.constantFrom(...'a@<>"\',; \n-:T2', '2027-01-31', '10:00', '\ud800', '„')
  const texts = fc.oneof(fc.string({ unit: 'binary-ascii' }), fc.string({ unit: pieces }))
  const property = fc.property(texts, text => {
    for (const read of [readUser, readUsers, readWords, () => readTime(text, { nowMs })])
      expect(positionOf(() => read(text)) ?? 0).toBeLessThanOrEqual(text.length)
  })
  await fc.assert(property, { ...seeded, numRuns: 2_000 })
})

it('a file is UTF-8, with or without a byte-order mark', () => {
  expect(fileText(Buffer.from('\ufeffMüller'), 'a.yaml')).toBe('Müller')
  for (const bytes of [Buffer.from('Müller', 'latin1'), Buffer.from('\ufeffa: 1', 'utf16le')])
    expect(() => fileText(bytes, 'a.yaml')).toThrow('a.yaml is not UTF-8')
})
