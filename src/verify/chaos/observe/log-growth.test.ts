import { appendFileSync, mkdirSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { expect, it } from 'vitest'
import { LogMeter } from './log-growth.ts'

it('counts what nodes log after the beginning, most first', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'ringset-logs-'))
  const dataDirectory = temporary.path
  const log = (node: string, bytes: number): void => {
    const file = dataFolder(dataDirectory).nodeLogFile(node)
    mkdirSync(dirname(file), { recursive: true })
    appendFileSync(file, 'x'.repeat(bytes))
  }
  log('a', 1_000)
  log('b', 10)
  const meter = new LogMeter({ dataDirectory }, ['a', 'b'])
  log('a', 5)
  log('b', 20)
  log('c', 30)
  const { nodes, ms } = meter.growth(['a', 'b', 'c', 'without-log'])
  expect(nodes.map(({ node, bytes }) => [node, bytes])).toEqual([
    ['c', 30],
    ['b', 20],
    ['a', 5],
    ['without-log', 0]
  ])
  expect(ms).toBeGreaterThan(0)
})
