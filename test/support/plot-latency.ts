/**
 * Plots the time to delivery against the rate, from results of `ringset bench messages --rate LIST
 * --against FILE --json`: `node --import tsx test/support/plot-latency.ts OTHER_NAME FILE... >
 * SVG`.
 */
import { readFileSync } from 'node:fs'

interface Result {
  readonly name: string
  readonly layout?: string
  readonly parts: readonly { p50Ms: number; p99Ms: number }[]
}

const [otherName, ...files] = process.argv.slice(2)
const width = 320
const height = 240
const margin = 60
const rates = [50, 200, 500, 1_000, 2_000]
const timesMs = [0.3, 1, 3, 10, 30, 100, 300, 1_000]
const builds = [
  { name: otherName!, suffix: 'offered, other build', colour: '#8a8f98' },
  { name: 'this version', suffix: 'offered', colour: '#0b62c4' }
]

const shareOf = (value: number, ticks: number[]): number =>
  Math.min(1, Math.log(value / ticks[0]!) / Math.log(ticks.at(-1)! / ticks[0]!))
const x = (rate: number): number => Math.round(width * shareOf(rate, rates))
const y = (timeMs: number): number => Math.round(height * (1 - shareOf(timeMs, timesMs)))
const text = (left: number, top: number, content: unknown, attributes = ''): string =>
  `<text x="${left}" y="${top}" ${attributes}>${content}</text>`

/** Through the medians of the rounds. */
function curve(results: readonly Result[], figure: 'p50Ms' | 'p99Ms', colour: string): string[] {
  const points = [...new Set(results.map(({ name }) => name))].map(name => {
    const values = results
      .filter(result => result.name === name)
      .map(result => result.parts.at(-1)![figure])
    const median = values.sort((a, b) => a - b)[values.length >> 1]!
    return [x(Number.parseInt(name.replace(',', ''), 10)), y(median)] as const
  })
  const line = `fill="none" stroke="${colour}" stroke-width="2" stroke-dasharray="${figure === 'p50Ms' ? 4 : 0}"`
  return [
    `<polyline points="${points.sort((a, b) => a[0] - b[0]).join(' ')}" ${line}/>`,
    ...points.map(([left, top]) => `<circle cx="${left}" cy="${top}" r="3" fill="${colour}"/>`)
  ]
}

function panel(file: string, index: number): string[] {
  const { results } = JSON.parse(readFileSync(file, 'utf8')) as { results: Result[] }
  return [
    `<g transform="translate(${margin + index * (width + 1.5 * margin)} 40)">`,
    text(width / 2, -16, `${results[0]!.layout}.yaml: time to delivery`, 'font-weight="bold"'),
    ...timesMs.map(ms => `<path d="M0 ${y(ms)}h${width}" stroke="#e3e5e8"/>`),
    ...timesMs.map(ms => text(-8, y(ms) + 4, `${ms} ms`, 'text-anchor="end"')),
    ...rates.map(rate => text(x(rate), height + 18, rate)),
    text(width / 2, height + 38, 'messages a second (solid: p99, dashed: p50)'),
    ...builds.flatMap(({ name, suffix, colour }, i) => {
      const own = results.filter(result => result.name.endsWith(suffix))
      const label = text(4, 14 + 14 * i, name, `fill="${colour}" text-anchor="start"`)
      return [label, ...curve(own, 'p50Ms', colour), ...curve(own, 'p99Ms', colour)]
    }),
    '</g>'
  ]
}

const box = `0 0 ${files.length * (width + 1.5 * margin)} ${height + 90}`
const font = 'font-family="sans-serif" font-size="12" text-anchor="middle"'
console.log(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="${box}" ${font}>`)
console.log('<title>Time to delivery against the rate of messages</title>')
console.log(
  ['<rect width="100%" height="100%" fill="#fff"/>', ...files.flatMap(panel), '</svg>'].join('\n')
)
