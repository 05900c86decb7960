/*
 * Measures the CPU time that the default cluster and its everyday commands need to start, and what
 * the cluster costs while idle, in this build and in other built checkouts, which take turns. It
 * needs Linux and the default ports.
 *
 *   node --import tsx test/bench/startup.ts [CHECKOUT…]
 */

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pause } from '@ringset/base/wait.ts'
import { pairedRatio } from '../compare/paired.ts'
import { medianOf } from '../support/builds/median.ts'

const rounds = 3
/** Nodes save their code cache after 5 s, and compile for a while longer. */
const settleMs = 10_000
const idleMs = 10_000
const steps = ['up', 'node restart', 'status', 'send', 'idle second', 'idle wake-ups/s'] as const
type Times = Record<(typeof steps)[number], number>

/** The CPU time of a process, or of the children that it has waited for: see proc(5). */
function cpuMs(pid: number, of: 'itself' | 'children' = 'itself'): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ')
  const [user, system] = fields.slice(of === 'itself' ? 11 : 13).map(Number)
  return 10 * (user! + system!)
}

/** How often the main thread and the other threads of a process have waited for something. */
function wakeUps(pid: number): number {
  const statuses = readdirSync(`/proc/${pid}/task`).map(thread =>
    readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8')
  )
  return statuses.reduce((sum, text) => sum + Number(/^voluntary\w+:\s+(\d+)/m.exec(text)![1]), 0)
}

async function measure(checkout: string): Promise<Times> {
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
    const total = (of: (pid: number) => number) =>
      nodes().reduce((sum, { pid }) => sum + of(pid), 0)
    const up = commandMs('up --detach') + total(cpuMs)
    await pause(settleMs)
    const before = [total(cpuMs), total(wakeUps)]
    await pause(idleMs)
    const [idleCpuMs, idleWakeUps] = [total(cpuMs), total(wakeUps)].map((count, i) =>
      Math.round((1_000 * (count - before[i]!)) / idleMs)
    )
    const send = repeatedMs('send --as ann --to bob hello')
    const status = repeatedMs('status')
    commandMs('node kill s1-a')
    commandMs('node start s1-a')
    const restart = cpuMs(nodes().find(({ id }) => id === 's1-a')!.pid)
    return {
      up,
      status,
      send,
      'node restart': restart,
      'idle second': idleCpuMs!,
      'idle wake-ups/s': idleWakeUps!
    }
  } finally {
    spawnSync(process.execPath, [program, 'down', '--data', data])
    rmSync(data, { recursive: true })
  }
}

const builds = ['.', ...process.argv.slice(2)].map(checkout => ({ checkout, runs: [] as Times[] }))
// The first round fills the code cache, and is usually the slowest.
for (let round = 0; round < rounds; round++) {
  for (const { checkout, runs } of builds) runs.push(await measure(checkout))
}
console.log(`| CPU time, ms | ${steps.join(' | ')} |\n|---|${'---|'.repeat(steps.length)}`)
for (const { checkout, runs } of builds) {
  const cells = steps.map(step => medianOf(runs.map(run => run[step])))
  console.log(`| ${checkout} | ${cells.join(' | ')} |`)
}
const [own, ...others] = builds
for (const { checkout, runs } of others) {
  const of = (all: readonly Times[], step: keyof Times) => all.map(run => run[step])
  const cells = steps.map(step =>
    pairedRatio(of(own!.runs, step), of(runs, step)).median.toFixed(2)
  )
  console.log(`| . ÷ ${checkout} | ${cells.join(' | ')} |`)
}
