import { print, tableLines } from '@ringset/operations/terminal'
import type { Cost } from './meter.ts'
import { inArchiveSuffix, type Operation } from './operation.ts'
import { labelOf } from './operations.ts'
import { amongFew, amongMany } from './tenants.ts'

export interface Result extends Pick<Operation, 'name' | 'via' | 'unit'> {
  readonly size: number
  readonly isOtherBuild: boolean
  /** An operation has either a cost or an error. */
  readonly cost?: Cost
  readonly error?: string
  readonly sizeBytes?: number | undefined
}

type Time = 'cpuMs' | 'wallMs'

const perUnit = (result: Result | undefined, time: Time): number =>
  result?.cost ? result.cost[time] / result.cost.units : Number.NaN

const figure = (value: number | undefined): number | string =>
  Number.isFinite(value) ? Number(value!.toPrecision(value! < 100 ? 2 : 3)) : '–'

export function describe(result: Result): string {
  const [cpu, wall] = (['cpuMs', 'wallMs'] as const).map(time => figure(perUnit(result, time)))
  return `${labelOf(result)}: ${result.error ?? `${cpu} ms of CPU, ${wall} ms per ${result.unit}`}`
}

/** Prints a row for each operation at the largest size, and then the operations that failed. */
export function printReport(results: readonly Result[]): void {
  const sizes = results.map(({ size }) => size)
  const [small, large] = [Math.min(...sizes), Math.max(...sizes)]
  const isPaired = results.some(({ isOtherBuild }) => isOtherBuild)
  const own = results.filter(({ size, isOtherBuild }) => size === large && !isOtherBuild)
  const rows = own.map(result => {
    const same = results.filter(other => labelOf(other) === labelOf(result))
    const smaller = same.find(
      ({ size, isOtherBuild }) => size < large && size === small && !isOtherBuild
    )
    const other = same.find(({ size, isOtherBuild }) => size === large && isOtherBuild)
    const rivals = own.filter(({ name, cost }) => name === result.name && cost)
    const [cpuMs, wallMs] = [perUnit(result, 'cpuMs'), perUnit(result, 'wallMs')]
    const cheapestMs = Math.min(...rivals.map(rival => perUnit(rival, 'cpuMs')))
    const { peakMiB, addedMiB, waitMs } = result.cost ?? {}
    const figures = [cpuMs, wallMs, cpuMs / perUnit(smaller, 'cpuMs'), cpuMs / cheapestMs]
    figures.push(...[peakMiB, addedMiB, waitMs].map(value => Math.round(value ?? Number.NaN)))
    if (isPaired) figures.push(cpuMs / perUnit(other, 'cpuMs'), wallMs / perUnit(other, 'wallMs'))
    return [labelOf(result), result.unit, ...figures.map(figure)]
  })
  const head = ['operation', 'per', 'CPU ms', 'wall ms', 'growth', '÷ cheapest', 'peak MiB']
  head.push('added MiB', 'others wait ms', ...(isPaired ? ['CPU ÷ other', 'wall ÷ other'] : []))
  for (const line of tableLines(head, rows)) print(line)
  for (const stored of results.filter(({ isOtherBuild }) => !isOtherBuild)) {
    const archived = results.find(
      ({ name, size, isOtherBuild }) =>
        name === stored.name + inArchiveSuffix && size === stored.size && !isOtherBuild
    )
    const ratio = figure(perUnit(archived, 'wallMs') / perUnit(stored, 'wallMs'))
    if (archived) print(`${stored.name}, size ${stored.size}: ${ratio} times the archive's speed`)
  }
  for (const many of own.filter(({ name }) => name.endsWith(amongMany))) {
    const what = many.name.slice(0, -amongMany.length)
    const few = own.find(({ name }) => name === what + amongFew)
    const ratio = figure(perUnit(many, 'cpuMs') / perUnit(few, 'cpuMs'))
    const bytes = many.sizeBytes ? `, ${many.sizeBytes} bytes instead of ${few?.sizeBytes}` : ''
    if (few) print(`${many.name}: ${ratio} times the CPU time${bytes}`)
  }
  for (const result of results.filter(({ error }) => error)) {
    print(
      `${result.isOtherBuild ? 'other' : 'this'} build, size ${result.size}: ${describe(result)}`
    )
  }
}
