/** The first match wins, because a user agent also lists the browsers that it derives from. */
const programs: readonly (readonly [RegExp, string])[] = [
  [/Edg(e|A|iOS)?\//, 'Edge'],
  [/OPR\//, 'Opera'],
  [/SamsungBrowser\//, 'Samsung Internet'],
  [/Firefox\/|FxiOS\//, 'Firefox'],
  [/Chrome\/|CriOS\//, 'Chrome'],
  [/Safari\//, 'Safari'],
  [/^node/, 'Node.js']
]
const systems: readonly (readonly [RegExp, string])[] = [
  [/iPhone/, 'iPhone'],
  [/iPad/, 'iPad'],
  [/Android/, 'Android'],
  [/Windows/, 'Windows'],
  [/CrOS/, 'ChromeOS'],
  [/Macintosh/, 'macOS'],
  [/Linux/, 'Linux']
]

/** A language-neutral name such as `Firefox, Windows`. Empty for an unknown user agent. */
export function deviceNameOf(userAgent = ''): string {
  return [programs, systems]
    .flatMap(names => names.find(([pattern]) => pattern.test(userAgent))?.[1] ?? [])
    .join(', ')
}
