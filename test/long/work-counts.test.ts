import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { packagePath } from '@ringset/control/machine'
import { describe, expect, it } from 'vitest'
import { readWorkCounts } from '../support/work-counts.ts'

/**
 * The work for each message, by `ringset bench messages --only counts` with the options below. The
 * layout `three-machines` has three sets, so its counts include the copies between them.
 *
 * Lower a value in work-counts.json after an improvement. Raise one only for a feature that is
 * worth its cost, and give the percentage in the changelog. Measure on an idle machine: on a busy
 * one, more messages of a fixed rate share a batch.
 */
const { counts: recorded, tolerance } = readWorkCounts()

/** The heartbeats of the users come in waves, and a shorter run may have one wave more or fewer. */
const options = ['--contacts=10', '--warm-up=5', '--seconds=30']
/**
 * The function calls of a run at saturation that do not depend on the number of its messages, such
 * as those of heartbeats. That number depends on the speed of the machine, so they are subtracted.
 * The value is from a linear fit of runs with 40,000 to 80,000 messages.
 */
const periodicCallsAtSaturation = 19_500_000
/** Other versions of V8 and of Node's own functions give different counts. */
const recordedNode = 'v26.'

describe.runIf(process.version.startsWith(recordedNode))('the work for each message', () => {
  it.each(Object.entries(recorded))(
    'in %s has not risen by a tenth',
    async (scenario, counts) => {
      const [layout, load, kind = '--only=counts'] = scenario.split(' ') as [
        string,
        string,
        string?
      ]
      const program = packagePath('dist', 'bin', 'ringset.js')
      const bench = ['bench', 'messages', '--json', kind, `--layout=${layout}`, load]
      const { stdout } = await promisify(execFile)(process.execPath, [
        program,
        ...bench,
        ...options
      ])
      const { perMessage, messagesOfCalls } = JSON.parse(stdout).results[0]
      if (load.startsWith('--in-flight')) {
        perMessage.functionCalls -= periodicCallsAtSaturation / messagesOfCalls
      }
      console.log(scenario, perMessage)
      for (const [name, count] of Object.entries(counts)) {
        expect.soft(perMessage[name], name).toBeLessThanOrEqual(count * tolerance)
        // Otherwise the counting is broken, or the table would allow a large regression.
        expect.soft(perMessage[name], name).toBeGreaterThan(count / 2)
      }
    },
    600_000
  )
})
