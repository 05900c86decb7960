import { resolve } from 'node:path'
import { Prng } from '@ringset/base'
import { expect, it } from 'vitest'
import { corpus, forwardingPort, randomCase } from '../fuzz/corpus.ts'
import { FuzzTarget } from '../fuzz/fuzz-target.ts'
import { Fuzzer } from '../fuzz/fuzzer.ts'
import { causeOfCrash, keep, readKept, regressions, repeated } from '../fuzz/kept-cases.ts'
import { isExploring, testSeed } from '../support/seed.ts'
import { builtProgram } from '../support/test-cluster.ts'
import { readText } from '../tidy/files.ts'

/*
 * RINGSET_FUZZ_SECONDS sets the duration, RINGSET_SEED the cases, RINGSET_FUZZ_BUILD the folder of
 * another build, and RINGSET_FUZZ_REPLAY a file of saved cases.
 */
const { RINGSET_FUZZ_BUILD: build, RINGSET_FUZZ_REPLAY: replayFile } = process.env
const durationMs = Number(process.env.RINGSET_FUZZ_SECONDS ?? 0) * 1_000
const seed = testSeed()
const program = build === undefined ? builtProgram : resolve(build, 'dist/bin/ringset.js')

const casesPerRound = 500
const shortRounds = replayFile !== undefined ? 0 : isExploring ? 4 : 1

it('each port of the configuration has a corpus, with an exchange for the bystander', () => {
  const field = /(?<=^\| `)(nodes|cluster\.relays)\[\]\S*Port(?=`)/gm
  const configurable = readText('docs/reference/configuration.md').match(field)!
  expect(Object.keys(corpus).sort()).toEqual([...configurable, forwardingPort].sort())
  for (const { exchanges } of Object.values(corpus)) {
    expect(Object.values(exchanges).some(({ answer }) => answer)).toBe(true)
  }
})

async function fuzz(target: FuzzTarget, fuzzer: Fuzzer): Promise<number> {
  const { isEncrypted, isProxied } = target
  const random = new Prng(seed, `${isEncrypted}`)
  const endMs = performance.now() + durationMs
  let round = 0
  for (; round < shortRounds / (isProxied ? 4 : 1) || performance.now() < endMs; round++) {
    await fuzzer.attack(Array.from({ length: casesPerRound }, () => randomCase(random, target)))
    await fuzzer.checkServed()
    fuzzer.checkLogs()
  }
  for (const kept of replayFile === undefined ? regressions() : [readKept(replayFile)]) {
    const isSame = kept.isEncrypted === isEncrypted && !!kept.isProxied === isProxied
    if (isSame) await fuzzer.attack(repeated(kept.cases))
  }
  await fuzzer.checkServed()
  await fuzzer.checkReturned()
  fuzzer.checkLogs()
  return round * casesPerRound
}

it.runIf(process.platform === 'linux').concurrent.for([
  ['without TLS', { isEncrypted: false }],
  ['with TLS', { isEncrypted: true }],
  ['through nginx', { isEncrypted: true, isProxied: true }]
] as const)(
  'no input at any port harms a node or a relay, %s',
  { timeout: 600_000 + durationMs },
  async ([name, setting], { onTestFinished }) => {
    const target = await FuzzTarget.start(program, setting)
    const fuzzer = new Fuzzer(target)
    onTestFinished(async () => {
      fuzzer.close()
      await target.close()
    })
    await fuzzer.begin()
    const expectCorpusForEachPort = () =>
      expect(target.listeningPorts().sort()).toEqual(Object.keys(corpus).sort())
    expectCorpusForEachPort()
    try {
      const count = await fuzz(target, fuzzer)
      if (durationMs > 0) console.log(`${count} cases, seed ${seed}, Node ${process.version}`)
    } catch (cause) {
      const kept = { finding: (cause as Error).message, ...setting, cases: fuzzer.recent }
      const fileName = `fuzz-${seed}-${name.toLowerCase().replace(' ', '-')}`
      const file = keep(fileName, kept)
      const hasCrashed = target.processes.some(({ isAlive }) => !isAlive)
      const single = hasCrashed ? await causeOfCrash(program, kept) : undefined
      if (single !== undefined) keep(fileName, { ...kept, cases: [single] })
      throw new Error(`seed ${seed} has failed; replay with RINGSET_FUZZ_REPLAY=${file}`, { cause })
    }
    expectCorpusForEachPort()
  }
)
