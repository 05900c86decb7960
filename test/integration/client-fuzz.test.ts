import { type ErrorCode, errorCodes, Prng } from '@ringset/base'
import pMap from 'p-map'
import { expect, it } from 'vitest'
import { inBrowser, inDart, inNode, inPython, type StartDriver } from '../fuzz/clients/drivers.ts'
import { Faults, type Mode } from '../fuzz/clients/faults.ts'
import { type Scheme, startHostileServer } from '../fuzz/clients/hostile-server.ts'
import type { ClientCase, Report } from '../fuzz/clients/scenario.ts'
import { Timeline } from '../fuzz/clients/timeline.ts'
import { repetitions, testSeed } from '../support/seed.ts'

/* RINGSET_SEED sets the first seed, and RINGSET_FUZZ_ROUNDS the number of rounds. */
const firstSeed = testSeed()
const rounds = Number(process.env.RINGSET_FUZZ_ROUNDS ?? repetitions({ usual: 3, explore: 50 }))

/**
 * A client is considered hung if none of its calls succeeds for this time. A case takes a few
 * seconds.
 */
const hangMs = 120_000
/** How long a server refuses in the mode `limit`, by its client's clock. */
const limitMs = 2_000
/** A client that is refused more often in that time does not back off. */
const refusalsMax = 60
const modes: readonly Mode[] = ['outage', 'limit', 'garbage', 'garbage', 'garbage']

type Transport = readonly [Scheme, ClientCase['polling']]

interface Subject {
  readonly start: StartDriver
  readonly clockFactor: number
  /** The clients that run at once, and the cases of one round. */
  readonly concurrency?: number
  readonly transports: readonly Transport[]
}

const sockets = (...schemes: Scheme[]) => schemes.map((scheme): Transport => [scheme, 'never'])
const web = (['never', 'always', 'fallback'] as const).flatMap((polling): Transport[] => [
  ['ws', polling],
  ['wss', polling]
])
/** The timeouts of back ends are short, so they need no faster clock. */
const subjects: Record<string, Subject> = {
  Node: { start: inNode('node'), clockFactor: 5, transports: [...sockets('tcp', 'tls'), ...web] },
  browsers: { start: inBrowser, clockFactor: 5, concurrency: 6, transports: web },
  'React Native': { start: inNode('native'), clockFactor: 5, transports: web },
  Dart: { start: inDart, clockFactor: 10, transports: sockets('tcp', 'tls') },
  'back ends': { start: inNode('backend'), clockFactor: 1, transports: sockets('peer') },
  Python: { start: inPython, clockFactor: 1, transports: sockets('peer') }
}

/** A temporary fault must not cause an error that tells the application to give up. */
function isAllowed(outcome: string, mustRecover: boolean): boolean {
  if (!Object.hasOwn(errorCodes, outcome)) return outcome === 'ok'
  const { retry, outcome: effect } = errorCodes[outcome as ErrorCode]
  return !mustRecover || retry || effect === 'unknown'
}

/** Runs the cases of one SDK up to its first uncaught error, and returns the findings. */
async function fuzz({
  start,
  clockFactor,
  transports,
  concurrency = 20
}: Subject): Promise<string[]> {
  const findings: string[] = []
  const running = new Map<number, { report: Report; end(): void }>()
  let hasCrashed = false
  const onAttempt = (seed: number, call: string, outcome: string) =>
    running.get(seed)?.report(call, outcome)
  const onUncaught = (text: string): void => {
    findings.push(`uncaught in one of the seeds ${[...running.keys()]}: ${text}`)
    hasCrashed = true
    for (const { end } of running.values()) end()
  }
  const driver = await start({ onAttempt, onUncaught }, clockFactor)

  const runCase = async (seed: number): Promise<void> => {
    const random = new Prng(seed)
    const [scheme, polling] = transports[random.below(transports.length)]!
    const mode = modes[random.below(modes.length)]!
    const mustRecover = mode !== 'garbage'
    const faults = new Faults(seed, mode, limitMs / clockFactor)
    const { entry, address, close } = await startHostileServer(faults, scheme)
    let last = 'the start'
    const states = new Timeline()
    const hang = () => `a hang after ${last}\n  client: ${states}\n  server: ${faults.steps}`
    let timer: NodeJS.Timeout | undefined
    let finding = await new Promise<string | undefined>(resolve => {
      const end = () => resolve(undefined)
      const report: Report = (call, outcome) => {
        if (call === 'state') return states.add(outcome)
        last = `${call}: ${outcome}`
        if (!isAllowed(outcome, mustRecover)) resolve(last)
        else if (call === 'close') end()
        else if (outcome === 'ok') timer?.refresh()
      }
      timer = setTimeout(() => resolve(hang()), hangMs)
      running.set(seed, { report, end })
      if (hasCrashed) end()
      else driver.start({ seed, entry, address, polling, mustRecover })
    })
    clearTimeout(timer)
    running.delete(seed)
    close()
    if (faults.trace.length > refusalsMax) finding ??= `${faults.trace.length} refusals`
    const title = `seed ${seed} (${mode}, ${scheme}, polling ${polling})`
    if (finding) findings.push(`${title}: ${finding}\n  ${faults.trace.slice(-12).join(', ')}`)
  }

  const seeds = Array.from({ length: rounds * concurrency }, (_, i) => firstSeed + i)
  await pMap(seeds, runCase, { concurrency }).finally(driver.stop)
  return findings
}

it.concurrent.for(Object.entries(subjects))(
  'the SDK for %s retries or reports a coded error, whatever its server does',
  { timeout: hangMs * (1 + rounds) },
  async ([, subject]) => expect((await fuzz(subject)).join('\n')).toBe('')
)
