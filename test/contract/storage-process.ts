import { appendFileSync, writeSync } from 'node:fs'
import type { RingsetError } from '@ringset/base'
import { openAt } from './level-harness.ts'
import { liesOf, runAsync, Workload, workloadGroups } from './store-workload.ts'

/** The meaning of each exit status. */
const verdicts = { whole: 0, lies: 1, quarantined: 2, damaged: 3 } as const

/** `check DIRECTORY LAST`: opens it, reads everything, writes once. */
async function check(directory: string, last: number): Promise<number> {
  let fail: (error: RingsetError) => void = () => {}
  const failed = new Promise<RingsetError>(resolve => {
    fail = resolve
  })
  try {
    const database = await openAt(directory, { onFatal: fail })
    let verdict: number = verdicts.whole
    for (const name of workloadGroups) {
      const store = await database.group(name)
      if (liesOf(name, store).length > 0) return verdicts.lies
      if (store.recovered.quarantine !== undefined) verdict = verdicts.quarantined
      else if (store.lastIndex() !== last) return verdicts.lies
      const write = runAsync<undefined>(done => store.write({ sync: true }, () => done(undefined)))
      const error = await Promise.race([write, failed])
      if (error) throw error
    }
    await database.close()
    return verdict
  } catch (error) {
    return (error as RingsetError).code === 'DATA_DAMAGED' ? verdicts.damaged : verdicts.lies
  }
}

/**
 * `write DIRECTORY`: writes forever, and prints what each group has acknowledged after every step.
 */
async function write(directory: string): Promise<never> {
  const workload = await Workload.on(await openAt(directory, { writeBufferBytes: 256 * 1024 }), 200)
  for (;;) {
    const acknowledged = await workload.run(1)
    writeSync(1, `${acknowledged.join(' ')}\n`)
  }
}

/**
 * `cycle DIRECTORY JOURNAL`: fills the write buffer many times, with a restart, and appends what
 * each group has acknowledged to the journal of sync-recorder.c.
 */
async function cycle(directory: string, journal: string): Promise<void> {
  for (const steps of [330, 40]) {
    const database = await openAt(directory, { writeBufferBytes: 64 * 1024 })
    const workload = await Workload.on(database, 30)
    const store = await database.group(workloadGroups[0])
    for (let step = 0; step < steps; step++) {
      appendFileSync(journal, `acknowledged ${(await workload.run(1)).join(' ')}\n`)
      for (const part of step % 8 === 0 ? [1, 2] : []) {
        const added = new Map([[`added ${store.lastIndex()} ${part}`, Buffer.alloc(5_000, 'a')]])
        await runAsync(done => store.write({ added, sync: false }, () => done(true)))
      }
    }
    await database.close()
  }
}

const [mode, directory, last] = process.argv.slice(2)
if (mode === 'check') {
  check(directory!, Number(last)).then(status => process.exit(status))
} else {
  const writing = mode === 'cycle' ? cycle(directory!, last!) : write(directory!)
  writing.catch(error => {
    console.error(error)
    process.exit(9)
  })
}
