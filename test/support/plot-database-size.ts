/**
 * Plots the cost of a message against the size of the database, from the lines that
 * `measure-database-size.ts` has printed:
 * `node --import tsx test/support/plot-database-size.ts OTHER_NAME < LINES > SVG`.
 */
import { readFileSync } from 'node:fs'

interface Result {
  readonly isOther: boolean
  readonly megabytes: number
  readonly bytesPerMessage: number
}

const width = 480
const height = 240
const sizes = [10, 30, 100, 300, 1_000]
const kilobytes = [1, 3, 10, 30, 100]
const builds = [
  { name: process.argv[2]!, isOther: true, colour: '#6b7078' },
  { name: 'this version', isOther: false, colour: '#0b62c4' }
]
const lines = readFileSync(0, 'utf8').trim().split('\n')
const results = lines.map(line => JSON.parse(line) as Result)

const shareOf = (value: number, ticks: number[]): number =>
  Math.log(value / ticks[0]!) / Math.log(ticks.at(-1)! / ticks[0]!)
const x = (megabytes: number): number => Math.round(width * shareOf(megabytes, sizes))
const y = (sizeBytes: number): number =>
  Math.round(height * (1 - shareOf(sizeBytes / 1_000, kilobytes)))
const text = (left: number, top: number, content: unknown, attributes = ''): string =>
  `<text x="${left}" y="${top}" ${attributes}>${content}</text>`

function curve({ name, isOther, colour }: (typeof builds)[number]): string[] {
  const points = results
    .filter(result => result.isOther === isOther)
    .sort((a, b) => a.megabytes - b.megabytes)
    .map(({ megabytes, bytesPerMessage }) => [x(megabytes), y(bytesPerMessage)] as const)
  const [lastX, lastY] = points.at(-1)!
  return [
    `<polyline points="${points.join(' ')}" fill="none" stroke="${colour}" stroke-width="2"/>`,
    ...points.map(([left, top]) => `<circle cx="${left}" cy="${top}" r="3" fill="${colour}"/>`),
    text(lastX + 8, lastY + 4, name, `fill="${colour}" text-anchor="start"`)
  ]
}

const title = 'Bytes that a node writes for a message of 100 bytes'
const font = 'font-family="sans-serif" font-size="12" text-anchor="middle"'
const svg = [
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width + 160} ${height + 90}" ${font}>`,
  `<title>${title}</title>`,
  '<rect width="100%" height="100%" fill="#fff"/>',
  '<g transform="translate(70 40)">',
  text(width / 2, -16, title, 'font-weight="bold"'),
  ...kilobytes.map(size => `<path d="M0 ${y(1_000 * size)}h${width}" stroke="#e3e5e8"/>`),
  ...kilobytes.map(size => text(-8, y(1_000 * size) + 4, `${size} KB`, 'text-anchor="end"')),
  ...sizes.map(size => text(x(size), height + 18, size)),
  text(width / 2, height + 38, 'stored history, MB (both scales are logarithmic)'),
  ...builds.flatMap(curve),
  '</g>',
  '</svg>'
]
console.log(svg.join('\n'))
