const named = new Map([
  ['danger', '🔴'],
  ['warning', '🟡'],
  ['good', '🟢']
])

/** Each emoji covers the hues below this angle, in degrees. */
const hues = [
  [18, '🔴'],
  [36, '🟠'],
  [70, '🟡'],
  [175, '🟢'],
  [255, '🔵'],
  [325, '🟣'],
  [360, '🔴']
] as const

/** A colour counts as grey if its strongest and weakest channels differ by less than this. */
const chromaMin = 32

/** The emoji for the `color` of an attachment: a name or a hex code. Undefined for grey. */
export function colorEmoji(color: string): string | undefined {
  const text = color.trim().toLowerCase()
  const digits = /^#?([\da-f]{3}|[\da-f]{6})$/.exec(text)?.[1]
  if (digits === undefined) return named.get(text)
  const channels = Buffer.from(digits.length === 3 ? digits.replace(/./g, '$&$&') : digits, 'hex')
  if (Math.max(...channels) - Math.min(...channels) < chromaMin) return undefined
  const [red = 0, green = 0, blue = 0] = channels
  const radians = Math.atan2(Math.sqrt(3) * (green - blue), 2 * red - green - blue)
  const hue = ((radians * 180) / Math.PI + 360) % 360
  return hues.find(([limit]) => hue < limit)?.[1]
}
