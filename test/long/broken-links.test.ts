import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { percentiles } from '../../src/verify/chaos/report/recovery.ts'
import { benchmark } from '../support/benchmark.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import type { UserEvent } from '../support/machines/site-users.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { readText } from '../tidy/files.ts'

/**
 * The kind of each fault with its machine numbers, and its duration in seconds: see
 * broken-links.sh.
 */
const faults = (
  process.env.RINGSET_LINK_FAULTS ??
  'cut-1-2 30,cut-2-3 30,oneway-1-2 15,loss-1-3 15,mtu-2-3 15,flap-1-2 15,isolate-1 15,narrow-1 30,setadd-2-3 30,setfill-1-2 15'
).split(',')
const runSeconds = hangTimeoutMs(1_200_000) / 1_000
const curlTimeout = 'exit code 28'

it(
  'users are served while nftables breaks a link between two machines',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-links-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    programPath('nft')
    writeFileSync(join(folder, 'faults'), ['none 15', ...faults, ''].join('\n'))
    const script = readText('test/support/machines/broken-links.sh')
    const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds)
    expect(code, transcript).toBe(0)

    const events = ['marks', 's1', 's2']
      .flatMap(name =>
        readFileSync(join(folder, `${name}.jsonl`), 'utf8')
          .trim()
          .split('\n')
      )
      .map((line): UserEvent => JSON.parse(line))
    const all = (name: string) => events.filter(({ event }) => event.startsWith(name))
    const timesOf = (name: string) => new Map(all(name).map(({ text, atMs }) => [text, atMs]))
    const between = (name: string, fromMs: number, untilMs: number) =>
      all(name).filter(({ atMs }) => atMs >= fromMs && atMs < untilMs)
    const [acknowledged, delivered] = [timesOf('acknowledged'), timesOf('delivered')]
    const waits = (fromMs: number, untilMs: number) =>
      percentiles(
        between('sent', fromMs, untilMs).map(
          ({ text, atMs }) => Math.max(acknowledged.get(text)!, delivered.get(text)!) - atMs
        )
      )!
    const longestWaitMs = (name: string, fromMs: number, untilMs: number) => {
      const times = timesOf(name)
      const sent = between('sent', fromMs, untilMs)
      return Math.round(
        Math.max(...sent.map(({ text, atMs }) => (times.get(text) ?? Infinity) - atMs))
      )
    }
    expect(all('failed')).toEqual([])
    expect([all('delivered').length, delivered.size]).toEqual(Array(2).fill(all('sent').length))

    let normalMs = 0
    for (const { text: name, atMs } of all('began')) {
      const [endedAtMs, directAtMs] = [timesOf('ended').get(name)!, timesOf('direct').get(name)!]
      const { maxMs } = waits(atMs, directAtMs)
      const { p50Ms } = waits(atMs + 5_000, endedAtMs)
      const listenerMs = longestWaitMs('listened', atMs, directAtMs)
      const streamMs = longestWaitMs('streamed', atMs, directAtMs)
      const calls = between('http', atMs, directAtMs)
      const failed = calls.filter(({ text }) => text !== '200')
      normalMs ||= p50Ms
      console.log(
        `${name}: longest wait ${Math.round(maxMs)} ms, of a listener ${listenerMs} ms, of an event stream ${streamMs} ms, median after 5 s ${p50Ms.toFixed(1)} ms, ${failed.length} of ${calls.length} HTTP calls failed, direct after ${directAtMs - endedAtMs} ms`
      )
      if (name.startsWith('narrow')) {
        expect.soft(stdout).toContain(`${name}: status failed`)
        benchmark(`${name}: longest wait in ms`, Math.max(maxMs, listenerMs), 10_000)
        continue
      }
      if (name.startsWith('isolate')) {
        expect.soft(stdout).toContain('isolated: 503')
        benchmark(`${name}: ms until status 503`, timesOf('refused').get(name)! - endedAtMs, 1_000)
        benchmark(`${name}: longest wait in ms`, Math.max(maxMs, listenerMs), endedAtMs - atMs)
        continue
      }
      const longestMs = Math.max(maxMs, listenerMs, streamMs)
      // test/scenario/broken-links.slow.test.ts bounds the wait in virtual time.
      benchmark(`${name}: longest wait in ms`, longestMs, 5_000)
      expect.soft(longestMs, `${name}: listeners and streams get all messages`).not.toBe(Infinity)
      const slow = failed.filter(({ text }) => text.endsWith(curlTimeout))
      benchmark(`${name}: HTTP calls above 5 s`, slow.length, 1)
      expect.soft(failed, name).toEqual(slow)
      if (!name.startsWith('cut')) continue
      expect.soft(longestMs, `${name}: nobody waits for the repair`).toBeLessThan(endedAtMs - atMs)
      benchmark(`${name}: median wait in ms`, p50Ms, 2 * normalMs)
      const [, one, other] = name.split('-')
      expect.soft(stdout).toContain(`m${one} has a broken link to m${other}`)
    }
  },
  (runSeconds + 30) * 1_000
)
