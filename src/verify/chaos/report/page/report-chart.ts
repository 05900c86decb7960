import { grouped } from '@ringset/base'
import type { ChaosReport } from '../report.ts'
import type { SecondRow } from '../report-seconds.ts'
import { faultText } from '../report-words.ts'
import { duration, html, type Markup } from './report-html.ts'

const widthPx = 1_000
const leftPx = 80
const topPx = 20
const plotPx = 110
const gapPx = 40
const lanePx = 24
const ticks = 10

/** One line of a plot. Seconds in which the value is null have no point. */
interface Line {
  readonly name: string
  readonly colour: string
  readonly value: (row: SecondRow) => number | null
}

const rates: readonly Line[] = [
  { name: 'due', colour: 'due', value: ({ sent }) => sent },
  { name: 'acknowledged', colour: 'acked', value: ({ acked }) => acked },
  { name: 'delivered', colour: 'delivered', value: ({ delivered }) => delivered }
]
const latencies: readonly Line[] = [
  { name: 'acknowledgement p50', colour: 'acked', value: ({ ackP50Ms }) => ackP50Ms },
  { name: 'acknowledgement p99', colour: 'slowest', value: ({ ackP99Ms }) => ackP99Ms },
  { name: 'delivery p99', colour: 'delivered', value: ({ deliveryP99Ms }) => deliveryP99Ms }
]

/** Faults, message rates, latencies and leaders over one time axis. */
export function timeline(report: ChaosReport): Markup {
  const { seconds, faults, leaders, stalls, durationSeconds } = report
  const length = Math.max(1, durationSeconds)
  const x = (second: number): number =>
    leftPx + (Math.min(second, length) / length) * (widthPx - leftPx)
  const most = Math.max(
    1,
    ...seconds.map(({ sent, acked, delivered }) => Math.max(sent, acked, delivered))
  )
  // Drop the final partial second, whose lower count would look like an outage.
  const whole = seconds.filter(({ second }) => second + 1 <= durationSeconds)
  const rate = plot('messages per second', rates, whole, x, value => value / most, [
    [0, '0'],
    [most, grouped(most)]
  ])
  // Use a log scale from 1 ms to 100 s, since latency rises a thousandfold in an outage.
  const latency = plot(
    'latency, by due time',
    latencies,
    seconds,
    x,
    ms => Math.min(1, Math.log10(Math.max(1, ms)) / 5),
    [1, 100, 10_000].map(ms => [ms, duration(ms)] as const)
  )
  const lanesTop = topPx + 2 * (plotPx + gapPx)
  const groups = [...new Set(leaders.map(({ group }) => group))].sort()
  const lanes = groups.map((group, i) => {
    const bars = leaders
      .filter(leader => leader.group === group)
      .map(({ at, to, node, term }) => {
        const px = Math.max(1, x(to) - x(at))
        const label = px > node.length * 8 ? node : ''
        return html`<g><rect class="leader" x="${x(at)}" width="${px}" height="18"/><text class="inside" x="${x(at) + 5}" y="13">${label}</text><title>${node} leads ${group} in term ${term} from ${at.toFixed(1)} s</title></g>`
      })
    const gaps = stalls
      .filter(stall => stall.group === group)
      .map(({ from, to, lostMajority: lost }) => {
        const state = lost ? 'majority lost' : 'no leader'
        const px = Math.max(1, x(to) - x(from))
        const label = px > state.length * 7 ? state : ''
        return html`<g><rect class="${lost ? 'minority' : 'leaderless'}" x="${x(from)}" width="${px}" height="18"/><text class="inside" x="${x(from) + 5}" y="13">${label}</text><title>${group}: ${state} for ${duration((to - from) * 1_000)} from ${from.toFixed(1)} s${lost ? `: ${lost}` : ''}</title></g>`
      })
    return html`<g transform="translate(0 ${lanesTop + i * lanePx})"><text y="13">${group}</text>${bars}${gaps}</g>\n`
  })
  const bottom = lanesTop + groups.length * lanePx
  const bands = faults.map((fault, i) => {
    const { from, to } = fault
    return html`<rect class="fault" x="${x(from)}" y="${topPx}" width="${Math.max(2, x(to) - x(from))}" height="${bottom - topPx}"><title>${i + 1}: ${faultText(fault)}, ${from.toFixed(1)} to ${to.toFixed(1)} s</title></rect>\n`
  })
  const marks = report.deaths.map(
    ({ node, at }) =>
      html`<rect class="minority" x="${x(at)}" y="${topPx}" width="2" height="${bottom - topPx}"><title>${node} found dead at ${at.toFixed(1)} s</title></rect>\n`
  )
  const step = Math.ceil(length / ticks)
  const axis = Array.from({ length: Math.round(length / step) }, (_, i) => i * step).map(
    second => html`<text x="${x(second)}" y="${bottom + 16}">${second} s</text>`
  )
  return html`<svg viewBox="0 0 ${widthPx} ${bottom + 24}" role="img" aria-label="Timeline of the drill">
${bands}<g transform="translate(0 ${topPx})">${rate}</g>
<g transform="translate(0 ${topPx + plotPx + gapPx})">${latency}</g>
${lanes}${marks}${axis}</svg>`
}

/** @param share maps a value to its relative height, from 0 to 1. */
function plot(
  title: string,
  lines: readonly Line[],
  seconds: readonly SecondRow[],
  x: (second: number) => number,
  share: (value: number) => number,
  marks: readonly (readonly [value: number, text: string])[]
): Markup {
  const y = (value: number): number => gapPx / 2 + plotPx * (1 - share(value))
  const grid = marks.map(
    ([value, text]) =>
      html`<path class="grid" d="M${leftPx} ${y(value)}H${widthPx}"/><text y="${y(value) + 4}">${text}</text>`
  )
  const drawn = lines.map(({ name, colour, value }, i) => {
    const points = seconds.flatMap(row => {
      const seen = value(row)
      return seen === null ? [] : [html`${x(row.second + 0.5)},${y(seen)} `]
    })
    return html`<text class="${colour}" x="${leftPx + 200 + i * 180}" y="10">${name}</text><polyline class="${colour}" points="${points}"/>`
  })
  return html`<text class="title" x="${leftPx}" y="10">${title}</text>${grid}${drawn}`
}
