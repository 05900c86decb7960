import { describe, expect, it } from 'vitest'
import { type DiskSample, daysUntilFull } from './disk-growth.ts'

interface Disk {
  /** The usable size, without the reserve. */
  readonly sizeBytes: number
  /** The message bytes written on a given day. */
  written(day: number): number
  /** The bytes that other programs add on a day. */
  other?(day: number): number
  readonly retentionDays?: number
}

/** The forecast at the beginning of each day, for a disk on which messages expire by their age. */
function forecasts(days: number, disk: Disk): number[] {
  const { sizeBytes, written, other = () => 0, retentionDays = Number.POSITIVE_INFINITY } = disk
  const sum = (from: number, to: number, of: (day: number) => number): number =>
    Array.from({ length: to - from }, (_, i) => of(from + i)).reduce((a, b) => a + b, 0)
  const samples: DiskSample[] = []
  return Array.from({ length: days }, (_, day) => {
    const retainedBytes = sum(Math.max(day - retentionDays, 0), day, written)
    const usedBytes = retainedBytes + sum(0, day, other)
    samples.push({ day, usedBytes, retainedBytes })
    return daysUntilFull(samples, {
      spareBytes: sizeBytes - usedBytes,
      retainedBytes,
      retentionDays
    })
  })
}

const never = Number.POSITIVE_INFINITY

describe('the forecast for a disk', () => {
  it('begins on the sixth day, and is exact for steady growth', () => {
    const days = forecasts(22, { sizeBytes: 400, written: () => 10 })
    expect([days[4], days[5], days[21]]).toEqual([never, 35, 19])
  })

  it('allows for quiet weekends', () => {
    const days = forecasts(43, { sizeBytes: 1_000, written: day => (day % 7 < 5 ? 14 : 0) })
    for (let day = 14; day < 43; day++) expect(Math.abs(days[day]! - (100 - day))).toBeLessThan(3)
  })

  it.each([0, 2, 4, 9, 20])('is not misled by an import on day %i and the next one', first => {
    const written = (day: number) => (day === first || day === first + 1 ? 300 : 1)
    expect(Math.min(...forecasts(40, { sizeBytes: 1_000, written }))).toBeGreaterThan(350)
  })

  it('is not hidden by the deletion of a large folder', () => {
    const other = (day: number) => (day === 0 ? 500 : day === 15 ? -500 : 0)
    expect(forecasts(21, { sizeBytes: 1_000, written: () => 20, other })[20]).toBe(30)
  })

  /** Logs that grow by 20 bytes a day, and are deleted at the end of each period. */
  const logs = (period: number) => (day: number) => ((day + 1) % period ? 20 : 20 - 20 * period)

  it.each([3, 7, 14, 30])('is never for logs that are deleted every %i days', period => {
    const disk = { sizeBytes: 20 * period + 260, written: () => 0, other: logs(period) }
    expect(new Set(forecasts(100, disk).slice(2 * period))).toEqual(new Set([never]))
  })

  it('has the growth that remains despite a weekly cleanup', () => {
    const days = forecasts(40, { sizeBytes: 440, written: () => 5, other: logs(7) })
    for (let day = 14; day < 40; day++) expect(days[day]).toBeCloseTo(60 - day)
  })

  it('warns again when the cleanups stop', () => {
    const other = (day: number) => (day < 21 ? logs(7)(day) : 20)
    expect(forecasts(30, { sizeBytes: 400, written: () => 0, other })[29]).toBe(12)
  })

  it('warns if the disk is full before the next cleanup', () => {
    const written = (day: number) => (day === 60 ? 500 : 0)
    expect(forecasts(66, { sizeBytes: 800, written, other: logs(30) })[65]).toBe(10)
  })

  it('keeps the warning during four holidays', () => {
    const days = forecasts(26, { sizeBytes: 330, written: day => (day >= 20 && day < 24 ? 0 : 10) })
    expect(Math.max(...days.slice(20))).toBeLessThan(20)
  })

  it('is now for a full disk, which no longer grows', () => {
    expect(forecasts(30, { sizeBytes: 50, written: day => (day < 5 ? 10 : 0) })[29]).toBe(0)
  })

  it('follows a lasting rise within two weeks', () => {
    const days = forecasts(32, { sizeBytes: 1_000, written: day => (day < 20 ? 1 : 40) })
    expect(days[26]).toBeLessThan(45)
    expect(days[31]).toBeCloseTo(13.5)
  })

  it('is never if retention ends the growth in time, also on the days around that end', () => {
    const days = forecasts(90, { sizeBytes: 330, written: () => 10, retentionDays: 30 })
    expect(new Set(days)).toEqual(new Set([never]))
  })

  it('is a date if retention ends the growth too late', () => {
    expect(forecasts(11, { sizeBytes: 290, written: () => 10, retentionDays: 30 })[10]).toBe(19)
  })

  it('has the growth of other programs, which retention does not end', () => {
    const disk = { sizeBytes: 400, written: () => 10, other: () => 2, retentionDays: 30 }
    expect(forecasts(11, disk)[10]).toBeCloseTo(40)
  })

  it('has the growth that rising traffic causes despite retention', () => {
    const disk = { sizeBytes: 3_135, written: (day: number) => day, retentionDays: 30 }
    expect(forecasts(101, disk)[100]).toBeCloseTo(20)
  })

  it('divides the change during an outage by its days', () => {
    const samples = [0, 1, 2, 6, 10, 14].map(day => ({
      day,
      usedBytes: 10 * day,
      retainedBytes: 0
    }))
    expect(daysUntilFull(samples, { spareBytes: 190, retainedBytes: 0, retentionDays: 1 })).toBe(19)
  })
})
