import { firstKeyId } from '@ringset/protocol'
import { describe, expect, it, vi } from 'vitest'
import { AppendIdentity, type AppendOptions } from './append.ts'

describe('the identity of an appended message', () => {
  const options = { uid: 'shop', to: 'ann', body: 'on its way' }

  it('is unique for each call, also for equal messages and in another process', () => {
    const identity = new AppendIdentity()
    const first = identity.message(options)
    expect(first).toMatchObject({ session: 'p2p/ann/shop', uid: 'shop', type: 0 })
    expect(first.body).toEqual(Buffer.from('on its way'))
    const second = identity.message(options)
    expect(second.deviceId).toBe(first.deviceId)
    expect(second.clientMsgId).toBeGreaterThan(first.clientMsgId)
    expect(new AppendIdentity().message(options).deviceId).not.toBe(first.deviceId)
  })

  it('belongs to a new device before the ids of the old one reach those of keys', () => {
    const identity = new AppendIdentity()
    const clock = vi.spyOn(process, 'hrtime').mockReturnValue([0, firstKeyId - 2])
    const first = identity.message(options)
    clock.mockRestore()
    const second = identity.message(options)
    expect(second.deviceId).not.toBe(first.deviceId)
    expect(second.clientMsgId).toBeLessThan(firstKeyId)
  })

  it('can be given by the caller', () => {
    const own = { deviceId: 'billing', clientMsgId: 7 }
    expect(new AppendIdentity().message({ ...options, ...own })).toMatchObject(own)
  })

  it('is the same for the same key in every process', () => {
    const keyed = (key: string) => new AppendIdentity().message({ ...options, key }).clientMsgId
    expect(keyed('order 7')).toBe(keyed('order 7'))
    expect(keyed('order 7')).not.toBe(keyed('order 8'))
  })

  it.each([
    ['a key and an id', { ...options, key: 'order 7', deviceId: 'billing', clientMsgId: 7 }],
    ['half an identity', { ...options, clientMsgId: 7 }],
    ['the other part', { ...options, deviceId: 'billing' }],
    ['no session', { uid: 'shop', body: '' }],
    ['two sessions', { ...options, session: 'p2p/ann/shop' }],
    ['no body', { uid: 'shop', to: 'ann' }],
    ['a wrong name', { ...options, clientMsgID: 7 }],
    ['a type for routers', { ...options, type: 3 }]
  ])('is rejected for %s', (_, wrong) => {
    expect(() => new AppendIdentity().message(wrong as AppendOptions)).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT' })
    )
  })
})
