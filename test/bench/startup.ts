/*
 * Measures the CPU time that the default cluster and its everyday commands need to start, in this
 * build and in other built checkouts, which take turns. It needs Linux and the default ports.
 *
 *   node --import tsx test/bench/startup.ts [CHECKOUT…]
 */

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { medianOf } from '../support/builds/median.ts'

const rounds = 3
const steps = ['up', 'node restart', 'status', 'send'] as const
type Times = Record<(typeof steps)[number], number>

/** The CPU time of a process, or of the children that it has waited for: see proc(5). */
function cpuMs(pid: number, of: 'itself' | 'children' = 'itself'): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ')
  const [user, system] = fields.slice(of === 'itself' ? 11 : 13).map(Number)
  return 10 * (user! + system!)
}

function measure(checkout: string): Times {
  const data = mkdtempSync(join(tmpdir(), 'ringset-startup-'))
  const program = resolve(checkout, 'dist/bin/ringset.js')
  const commandMs = (words: string): number => {
    const beforeMs = cpuMs(process.pid, 'children')
    execFileSync(process.execPath, [program, ...words.split(' '), '--data', data], {
      stdio: 'pipe'
    })
    return cpuMs(process.pid, 'children') - beforeMs
  }
  const nodes = (): { id: string; pid: number }[] =>
    JSON.parse(readFileSync(join(data, 'cluster.json'), 'utf8')).nodes
  const repeatedMs = (words: string) => medianOf([words, words, words].map(commandMs))
  try {
    const up = commandMs('up --detach') + nodes().reduce((sum, { pid }) => sum + cpuMs(pid), 0)
    const send = repeatedMs('send --as ann --to bob hello')
    const status = repeatedMs('status')
    commandMs('node kill s1-a')
    commandMs('node start s1-a')
    return { up, status, send, 'node restart': cpuMs(nodes().find(({ id }) => id === 's1-a')!.pid) }
  } finally {
    spawnSync(process.execPath, [program, 'down', '--data', data])
    rmSync(data, { recursive: true })
  }
}

const builds = ['.', ...process.argv.slice(2)].map(checkout => ({ checkout, runs: [] as Times[] }))
// The first round fills the code cache, and is usually the slowest.
for (let round = 0; round < rounds; round++) {
  for (const { checkout, runs } of builds) runs.push(measure(checkout))
}
console.log(`| CPU time, ms | ${steps.join(' | ')} |\n|---|${'---|'.repeat(steps.length)}`)
for (const { checkout, runs } of builds) {
  const cells = steps.map(step => medianOf(runs.map(run => run[step])))
  console.log(`| ${checkout} | ${cells.join(' | ')} |`)
}
