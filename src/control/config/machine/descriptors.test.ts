import { describe, expect, it } from 'vitest'
import { descriptorLimit, shareDescriptors } from './descriptors.ts'

describe('the limit of file descriptors', () => {
  const limits = (soft: string) => `Limit  Soft  Hard\nMax open files  ${soft}  4096  files\n`

  it('is the limit of this process', () => {
    expect(descriptorLimit(limits('1024'))).toBe(1_024)
    expect(descriptorLimit(limits('unlimited'))).toBe(Number.POSITIVE_INFINITY)
  })

  it('comes from the shell without /proc', () => {
    expect(descriptorLimit('')).toBe(descriptorLimit())
  })
})

describe('the shares of file descriptors', () => {
  it('reserve half of a low limit for other uses than clients', () => {
    expect(shareDescriptors(6, 115)).toEqual({ limit: 115, clients: 58, unauthenticated: 14 })
  })

  it('give nearly all of a high limit to clients', () => {
    expect(shareDescriptors(9, 100_000).clients).toBe(98_958)
    expect(shareDescriptors(9, Number.POSITIVE_INFINITY).clients).toBe(Number.POSITIVE_INFINITY)
  })
})
