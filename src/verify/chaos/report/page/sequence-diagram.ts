import type { Journey, Step } from '#follow/journey.ts'
import { html, type Markup } from './report-html.ts'

const timeWidth = 70
const leastLaneWidth = 130
const leastWidth = 1_040
const headHeight = 40
const rowHeight = 26
/** The average width of a character, to keep texts inside the diagram. */
const characterWidth = 6.4

/**
 * Draws a lane for each client and role, and a row for each step. Faults and logs span all lanes.
 */
export function sequenceDiagram({ summary, steps }: Journey): Markup {
  const own = steps.filter(({ kind }) => kind !== 'fault' && kind !== 'log')
  const lanes = [
    ...new Set(own.flatMap(({ from, to }) => (to === undefined ? [from] : [from, to])))
  ]
  const width = Math.max(leastWidth, timeWidth + lanes.length * leastLaneWidth)
  const height = headHeight + steps.length * rowHeight
  const xOf = (lane: string): number =>
    timeWidth + ((lanes.indexOf(lane) + 0.5) * (width - timeWidth)) / lanes.length
  const heads = lanes.map(lane => {
    const [name, node = ''] = lane.split(/ (?=\()/)
    const x = xOf(lane)
    return html`<text class="title" x="${x}" y="14" text-anchor="middle">${name!}</text><text x="${x}" y="28" text-anchor="middle">${node}</text><line class="grid" x1="${x}" x2="${x}" y1="34" y2="${height}"/>`
  })
  const rows = steps.map((step, i) => {
    const y = headHeight + i * rowHeight
    return html`<g transform="translate(0 ${y})">${row(step, xOf, width)}<text y="17">${step.at.toFixed(4)} s</text></g>\n`
  })
  return html`<svg viewBox="0 0 ${width} ${height}" style="min-width: ${width * 0.8}px" role="img" aria-label="${summary}">${heads}${rows}</svg>`
}

function row({ kind, from, to, text }: Step, xOf: (lane: string) => number, width: number): Markup {
  if (kind === 'fault' || kind === 'log') {
    const whole = kind === 'fault' ? `fault: ${text}` : `${from}: ${text}`
    const shown = whole.slice(0, Math.floor((width - timeWidth) / characterWidth))
    return html`<rect class="${kind}" y="2" width="${width}" height="22"/><text x="${timeWidth}" y="17"><title>${whole}</title>${shown}</text>`
  }
  const start = xOf(from)
  const end = xOf(to ?? from)
  const x = Math.max(
    timeWidth,
    Math.min(Math.min(start, end) + 8, width - text.length * characterWidth)
  )
  const label = html`<text class="step" x="${x}" y="13">${text}</text>`
  if (to === undefined) return html`<circle class="client" cx="${start}" cy="19" r="4"/>${label}`
  const back = end > start ? -7 : 7
  return html`<path class="${kind}" d="M${start} 19H${end}m${back} -4L${end} 19l${back} 4"/>${label}`
}
