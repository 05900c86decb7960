/** The units of a quantity, ascending, as multiples of the smallest one. */
export type Units = Readonly<Record<string, number>>

export const timeUnits = {
  ms: 1,
  s: 1e3,
  m: 6e4,
  min: 6e4,
  h: 36e5,
  d: 864e5,
  w: 6048e5,
  y: 31_536e6
} as const

export const sizeUnits = {
  B: 1,
  kB: 1e3,
  KB: 1e3,
  KiB: 2 ** 10,
  MB: 1e6,
  MiB: 2 ** 20,
  GB: 1e9,
  GiB: 2 ** 30,
  TB: 1e12,
  TiB: 2 ** 40
} as const

/**
 * Parses text such as `90d` or `1.5 GiB` into the smallest unit. Returns undefined if the unit is
 * unknown. Units are case-sensitive, because `6M` could mean months.
 */
export function parseQuantity(text: string, units: Units): number | undefined {
  const [, number, unit = ''] = /^(-?\d{1,16}(?:\.\d{1,6})?) ?([A-Za-z]+)$/.exec(text) ?? []
  if (!Object.hasOwn(units, unit)) return undefined
  const value = Number(number) * units[unit]!
  // Never round a non-zero value to 0, which often means "no limit".
  return Math.round(value) || value
}

/** Formats a duration in the largest unit, up to days, that divides it exactly: `90d`. */
export function exactDuration(ms: number): string {
  const unit = (['d', 'h', 'm', 's'] as const).find(one => ms % timeUnits[one] === 0) ?? 'ms'
  return ms === 0 ? '0' : `${ms / timeUnits[unit]}${unit}`
}
