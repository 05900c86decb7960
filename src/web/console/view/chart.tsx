import { useEffect, useRef } from 'preact/hooks'
import uPlot from 'uplot'
import { clock, utcDay } from '../model/format.ts'

export interface Series {
  readonly label: string
  /** Any CSS colour, including a variable. */
  readonly colour: string
  readonly values: readonly (number | null)[]
}

export interface ChartProps {
  readonly label: string
  readonly atMs: readonly number[]
  readonly series: readonly Series[]
  readonly format: (value: number) => string
  /** Formats a value for the legend, which has room for more digits than the axis. */
  readonly formatExactly?: (value: number) => string
  /** The period in UTC that each point stands for. The last point is marked as unfinished. */
  readonly unit?: 'day' | 'week'
  /** Whether the values are numbers of bytes. */
  readonly isSize?: boolean
  /** The period that is shown. */
  readonly fromMs: number
  readonly toMs: number
  /** The axis extends to at least this value. */
  readonly leastMax: number
  readonly heightPx: number
  /** Draws bars instead of lines, and no legend. */
  readonly bars?: boolean
  /** Labelled vertical lines. */
  readonly marks?: readonly {
    readonly atMs: number
    readonly text: string
    readonly colour: string
  }[]
}

const dayMs = 86_400_000
const dayStepsMs = [1, 2, 7, 14, 30, 60, 90, 180, 365].map(days => days * dayMs)
/** Axis steps that are round numbers of KiB, MiB and so on. */
const binarySteps = Array.from({ length: 50 }, (_, power) => 2 ** power)
const font = '12px "Hanken Grotesk Variable", system-ui, sans-serif'

export function Chart(props: ChartProps) {
  const holder = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(null)
  const latest = useRef(props)
  latest.current = props
  const draw = (): void => {
    const { atMs, series } = latest.current
    plot.current?.setData([atMs, ...series.map(({ values }) => values)] as uPlot.AlignedData)
  }
  useEffect(() => {
    const element = holder.current!
    const created = new uPlot(optionsOf(element, latest), [[]], element)
    plot.current = created
    const resizes = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: latest.current.heightPx })
    )
    resizes.observe(element)
    return () => {
      resizes.disconnect()
      created.destroy()
    }
  }, [props.unit, props.series.map(({ label }) => label).join()])
  useEffect(draw)
  const newest = props.series.map(({ label, values }) => {
    const value = values.findLast(value => value !== null)
    const { format, formatExactly = format } = props
    return `${label}: ${value === undefined ? 'none' : formatExactly(value)}`
  })
  const label = `Chart of ${props.label}. Newest values${props.unit ? `, of an unfinished ${props.unit}` : ''}: ${newest.join(', ')}`
  return <div class="chart" ref={holder} role="img" aria-label={label} />
}

/**
 * Resolves a CSS colour for a canvas, which supports neither variables nor `light-dark()`. Colours
 * are resolved on each draw, so that they follow the theme.
 */
function resolved(element: HTMLElement, colour: string): () => string {
  return () => {
    element.style.outlineColor = colour
    return getComputedStyle(element).outlineColor
  }
}

function optionsOf(element: HTMLElement, latest: { readonly current: ChartProps }): uPlot.Options {
  const { series, format, formatExactly = format, heightPx, bars = false } = latest.current
  const { unit, isSize = false } = latest.current
  const line = { stroke: resolved(element, 'var(--tint)'), width: 1 }
  const axis = { stroke: resolved(element, 'var(--soft)'), font, ticks: { show: false } }
  const newestOf = (plot: uPlot, i: number) =>
    [...(plot.data[i] ?? [])].findLast(one => one !== null)
  const shown =
    (show: (value: number) => string): uPlot.Series.Value =>
    (plot, value, i, index) => {
      const given = index === null ? newestOf(plot, i) : value
      return typeof given === 'number' ? show(given) : '–'
    }
  const periodText = (atMs: number): string =>
    utcDay(atMs) + (atMs === latest.current.atMs.at(-1) ? ', so far' : '')
  return {
    width: element.clientWidth,
    height: heightPx,
    ms: 1,
    ...(unit && { tzDate: atMs => uPlot.tzDate(new Date(atMs), 'Etc/UTC') }),
    padding: [bars ? 22 : 12, 22, 0, 0],
    legend: { show: !bars, markers: { width: 0, fill: (_, i) => series[i - 1]?.colour ?? '' } },
    cursor: {
      show: !bars,
      y: false,
      drag: { x: false },
      sync: { key: 'history' },
      points: { show: false }
    },
    scales: {
      x: { range: () => [latest.current.fromMs, latest.current.toMs] },
      y: { range: (_, __, max) => [0, Math.max(latest.current.leastMax, (max ?? 0) * 1.05)] }
    },
    axes: [
      { ...axis, size: 26, grid: { show: false }, ...(unit ? dayAxis : timeAxis(bars)) },
      {
        ...axis,
        size: 58,
        space: 32,
        grid: line,
        ...(isSize && { incrs: binarySteps, size: 68 }),
        values: (_, values) => values.map(format)
      }
    ],
    series: [
      unit
        ? { label: unit === 'day' ? 'on' : 'week of', value: shown(periodText) }
        : { label: 'at', value: shown(clock) },
      ...series.map(({ label, colour }) => ({
        label,
        value: shown(formatExactly),
        stroke: resolved(element, colour),
        fill: resolved(element, bars ? colour : `color-mix(in srgb, ${colour} 9%, transparent)`),
        width: bars ? 0 : 1.5,
        points: { show: false, ...(unit && { filter: loneIndexes, size: 5 }) },
        ...(unit && { paths: finishedPath }),
        ...(bars && { paths: uPlot.paths.bars!({ size: [0.8, 6, 1] }) })
      }))
    ],
    hooks: { draw: [plot => (unit ? drawUnfinished : drawMarks)(plot, latest.current, element)] }
  }
}

const timeAxis = (bars: boolean): uPlot.Axis => ({
  space: bars ? 90 : 56,
  values: (_, times, __, ___, stepMs) =>
    times.map(atMs => clock(atMs).slice(0, stepMs < 60_000 ? 8 : 5))
})

const dayAxis: uPlot.Axis = {
  space: 60,
  incrs: dayStepsMs,
  values: (_, times, __, ___, stepMs) =>
    times.map(atMs => utcDay(atMs, stepMs < 30 * dayMs ? 'year' : 'day'))
}

/** Finds the values between two gaps, which are drawn as points because they have no line. */
function loneIndexes(plot: uPlot, series: number): number[] {
  const values = [...plot.data[series]!].slice(0, -1)
  const has = (i: number): boolean => typeof values[i] === 'number'
  return [...values.keys()].filter(i => has(i) && !has(i - 1) && !has(i + 1))
}

const finishedPath: uPlot.Series.PathBuilder = (plot, series, first, last) =>
  last > first ? uPlot.paths.linear!()(plot, series, first, last - 1) : null

/** Draws the last point hollow, after a dotted line, so that it does not look like a decline. */
function drawUnfinished(plot: uPlot, { atMs, series }: ChartProps, element: HTMLElement): void {
  const { ctx } = plot
  const scale = devicePixelRatio
  ctx.save()
  ctx.lineWidth = 1.5 * scale
  for (const { values, colour } of series) {
    const [before, last] = [-2, -1].map(i => {
      const value = values.at(i)
      if (typeof value !== 'number') return undefined
      return [plot.valToPos(atMs.at(i)!, 'x', true), plot.valToPos(value, 'y', true)] as const
    })
    if (last === undefined) continue
    ctx.strokeStyle = resolved(element, colour)()
    ctx.setLineDash([2 * scale, 3 * scale])
    ctx.stroke(new Path2D(`M${before ?? last} L${last}`))
    ctx.setLineDash([])
    ctx.beginPath()
    ctx.arc(...last, 3 * scale, 0, 2 * Math.PI)
    ctx.stroke()
  }
  ctx.restore()
}

function drawMarks(plot: uPlot, { marks = [], fromMs }: ChartProps, element: HTMLElement): void {
  const { ctx, bbox } = plot
  const scale = devicePixelRatio
  let freeUntil = Number.POSITIVE_INFINITY
  ctx.save()
  ctx.font = `600 ${font.replace('12', `${12 * scale}`)}`
  ctx.textAlign = 'right'
  ctx.textBaseline = 'top'
  for (const { atMs, text, colour } of marks.filter(mark => mark.atMs > fromMs)) {
    const x = Math.round(plot.valToPos(atMs, 'x', true)) - 2 * scale
    const left = x - 5 * scale - ctx.measureText(text).width
    const hasRoom = x < freeUntil && left > 0
    const top = bbox.top - (hasRoom ? 16 * scale : 0)
    ctx.fillStyle = resolved(element, colour)()
    ctx.fillRect(x, top, scale, bbox.top + bbox.height - top)
    if (!hasRoom) continue
    ctx.fillText(text, x - 5 * scale, top)
    freeUntil = left
  }
  ctx.restore()
}
