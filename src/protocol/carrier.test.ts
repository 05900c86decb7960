import { emptyTableView } from '@ringset/routing-table/testing'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { TableCarrier } from './carrier.ts'

describe('TableCarrier', () => {
  it('attaches nothing before the other end has shown an epoch, and nothing without a table', () => {
    const carrier = new TableCarrier('stamp')
    expect(carrier.shouldAttach(5)).toBe(false)
    carrier.onEpoch(0)
    expect(carrier.shouldAttach(0)).toBe(false)
    expect(carrier.shouldAttach(5)).toBe(true)
  })

  it('attaches to the next packet only, and again for the next epoch', () => {
    const carrier = new TableCarrier('stamp')
    carrier.onEpoch(3)
    expect(carrier.shouldAttach(4)).toBe(true)
    carrier.attached(4)
    expect(carrier.shouldAttach(4)).toBe(false)
    carrier.onEpoch(3)
    expect(carrier.shouldAttach(4)).toBe(false)
    expect(carrier.shouldAttach(5)).toBe(true)
  })

  it('attaches nothing for a receiver with the same or a newer epoch', () => {
    const carrier = new TableCarrier('stamp')
    carrier.onEpoch(4)
    expect(carrier.shouldAttach(4)).toBe(false)
    carrier.onEpoch(2)
    expect(carrier.shouldAttach(4)).toBe(false)
    expect(carrier.shouldAttach(3)).toBe(false)
  })

  it('attaches once more on request', () => {
    const carrier = new TableCarrier('stamp')
    carrier.onEpoch(1)
    carrier.attached(4)
    carrier.onPull()
    expect(carrier.shouldAttach(4)).toBe(true)
    carrier.attached(4)
    expect(carrier.shouldAttach(4)).toBe(false)
  })

  it('attaches at most once per epoch, in any order of packets', async () => {
    const step = fc.oneof(
      fc.record({ heard: fc.nat(10) }),
      fc.record({ adopt: fc.constant(true) }),
      fc.record({ send: fc.constant(true) })
    )
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), steps => {
        const carrier = new TableCarrier('stamp')
        const attached: number[] = []
        let own = 0
        let shown = -1
        for (const action of steps) {
          if ('heard' in action) {
            carrier.onEpoch(action.heard)
            shown = Math.max(shown, action.heard)
          } else if ('adopt' in action) own++
          else if (carrier.shouldAttach(own)) {
            expect(shown).toBeGreaterThanOrEqual(0)
            expect(shown).toBeLessThan(own)
            attached.push(own)
            carrier.attached(own)
          } else if (shown >= 0 && shown < own) expect(attached).toContain(own)
        }
        expect(new Set(attached).size).toBe(attached.length)
      })
    )
  })

  it('attaches to every packet in the mode that always carries', () => {
    const carrier = new TableCarrier('always')
    expect(carrier.shouldAttach(0)).toBe(false)
    for (let i = 0; i < 3; i++) {
      expect(carrier.shouldAttach(4)).toBe(true)
      carrier.attached(4)
      carrier.onEpoch(4)
    }
  })

  it('pulls once a second from a sender with a newer table, never from others', () => {
    const carrier = new TableCarrier('stamp')
    expect(carrier.shouldPull(0, 0)).toBe(false)
    carrier.onEpoch(5)
    expect(carrier.shouldPull(5, 0)).toBe(false)
    expect(carrier.shouldPull(4, 100)).toBe(true)
    expect(carrier.shouldPull(4, 1_099)).toBe(false)
    expect(carrier.shouldPull(4, 1_100)).toBe(true)
  })
})

describe('what a link carries', () => {
  const whole = Buffer.from('whole')
  const delta = Buffer.from('delta')
  const view = { ...emptyTableView, epoch: 7, encoded: whole }
  const keeper = { updateFrom: (epoch: number) => (epoch === 5 ? delta : whole) }

  it('is an update from the epoch that the other end has shown, once', () => {
    const carrier = new TableCarrier('stamp', keeper)
    expect(carrier.attachment(view)).toBeUndefined()
    carrier.onEpoch(5)
    expect(carrier.attachment(view)).toBe(delta)
    carrier.attached(7)
    expect(carrier.attachment(view)).toBeUndefined()
  })

  it('is the whole table on request, because a delta may have been useless', () => {
    const carrier = new TableCarrier('stamp', keeper)
    carrier.onEpoch(5)
    carrier.attached(7)
    carrier.onPull()
    expect(carrier.attachment(view)).toBe(whole)
  })

  it('is the whole table in every packet in the mode `always`', () => {
    const carrier = new TableCarrier('always', keeper)
    carrier.onEpoch(5)
    carrier.attached(7)
    expect(carrier.attachment(view)).toBe(whole)
  })
})
