import { parseAddress } from '@ringset/net'
import { hardLimits } from '@ringset/protocol/packets'
import { describe, expect, it } from 'vitest'
import * as rules from '../../src/protocol/arguments.ts'
import { logRule } from '../../src/sdk/client/safe-log.ts'

const argument = { code: 'INVALID_ARGUMENT', outcome: 'not-done' }

describe('rules for arguments', () => {
  const send = rules.fields({
    uid: rules.uid,
    type: rules.optional(rules.integer(0, 2), 0),
    body: rules.body
  })

  it('fill in defaults and accept strings for bytes', () => {
    const checked = send({ uid: 'ann', type: undefined, body: 'zoë' }, 'send')
    expect(checked).toEqual({ uid: 'ann', type: 0, body: Buffer.from('zoë') })
    expect(rules.body(new Uint8Array([1, 2, 3]).subarray(1), 'b')).toEqual(Buffer.from([2, 3]))
  })

  it.each([
    [undefined, 'send must be an object, not undefined'],
    [['ann'], 'send must be an object, not an array of 1 items'],
    [{ uid: 'ann', body: null }, 'send.body must be a string or a Uint8Array, not null'],
    [{ uid: 'ann', body: 5 }, 'send.body must be a string or a Uint8Array, not 5'],
    [{ uid: 7, body: '' }, 'send.uid must be a string, not 7'],
    [{ uid: 'ann', body: '', type: null }, 'send.type must be a whole number, 0 to 2, not null'],
    [{ uid: 'ann', body: '', type: 1.5 }, 'send.type must be a whole number, 0 to 2, not 1.5'],
    [{ uid: 'ann', bdy: '' }, 'send has no field bdy; its fields are uid, type, body'],
    [{ uid: 'ann', body: 'a\ud800' }, 'send.body must be well-formed Unicode']
  ])('describe the error: %j', (value, message) => {
    expect(() => send(value, 'send')).toThrow(expect.objectContaining(argument))
    expect(() => send(value, 'send')).toThrow(message)
  })

  it('use the specific code of a value', () => {
    const large = { uid: 'ann', body: Buffer.alloc(hardLimits.bodyBytes + 1) }
    expect(() => send(large, 'send')).toThrow(expect.objectContaining({ code: 'BODY_TOO_LARGE' }))
    expect(() => rules.uid('', 'u')).toThrow(expect.objectContaining({ code: 'BAD_UID' }))
    expect(() => rules.session('x', 's')).toThrow(expect.objectContaining({ code: 'BAD_SESSION' }))
  })

  it.each([undefined, null, '5', Number.NaN, 0, -1, 2 ** 31, Number.POSITIVE_INFINITY])(
    'refuse %s as a duration',
    value => expect(() => rules.durationMs(value, 'ms')).toThrow(expect.objectContaining(argument))
  )

  it('check addresses', () => {
    const addresses = rules.addresses('host:port', parseAddress)
    expect(addresses(['tcp://a:1', '[::1]:2'], 'addresses')).toHaveLength(2)
    for (const given of [undefined, [], 'a:1', ['a'], ['a:0'], [undefined]]) {
      expect(() => addresses(given, 'addresses')).toThrow(expect.objectContaining(argument))
    }
  })

  it('bound a text in bytes', () => {
    expect(rules.text(4)('zoë', 'name')).toBe('zoë')
    expect(() => rules.text(3)('zoë', 'name')).toThrow('name must be at most 3 bytes of UTF-8')
    expect(() => rules.text(3)('', 'name')).toThrow('name must be a non-empty string')
  })

  it('check choices and functions', () => {
    const color = rules.oneOf(['red', 'green'])
    expect(color('red', 'color')).toBe('red')
    expect(() => color('blue', 'color')).toThrow('color must be one of red, green, not "blue"')
    expect(rules.callable()(Number, 'f')).toBe(Number)
    expect(() => rules.callable()({}, 'f')).toThrow('f must be a function, not an object')
  })

  it('catch exceptions of a log', () => {
    const fail = (): never => {
      throw new Error('disk full')
    }
    const given = { debug: fail, info: fail, warn: fail, error: fail }
    expect(() => logRule(given, 'log').info('event')).not.toThrow()
    expect(() => logRule(console.log, 'log')).toThrow(expect.objectContaining(argument))
  })
})
