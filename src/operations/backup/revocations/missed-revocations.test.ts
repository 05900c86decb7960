import type { RevocationRecord } from '@ringset/protocol/records'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { missedRevocations } from './missed-revocations.ts'

/**
 * Models the history of three permissions with levels 0 to 3, and logs changes as a router does.
 */
class Timeline {
  levels = [3, 2, 0]
  log: RevocationRecord[] = []

  fork(): Timeline {
    return Object.assign(new Timeline(), structuredClone({ ...this }))
  }

  change(steps: readonly (readonly [number, number])[], branch: number, firstMs: number): this {
    for (const [i, [user, to]] of steps.entries()) {
      const [name, from, atMs] = [`${user}`, this.levels[user]!, firstMs + i]
      this.levels[user] = to
      if (to === from || (to > from && !this.log.some(one => one.name === name))) continue
      this.log.push({ kind: 'role', name, subject: '', from, to, atMs, sequence: atMs, branch })
    }
    return this
  }

  replay(sources: readonly Timeline[], untilMs?: number): this {
    const logs = sources.map(({ log }) => log)
    const { due, copies } = missedRevocations([this.log], logs, { sinceMs: 0, untilMs })
    for (const { name, to } of due) this.levels[+name] = Math.min(this.levels[+name]!, to)
    this.log.push(...copies)
    return this
  }
}

const steps = fc.array(fc.tuple(fc.nat(2), fc.nat(3)), { maxLength: 8 })

it('after a restore, each level is the lower one of the backup and of the cut-off', async () => {
  await fc.assert(
    fc.property(steps, steps, steps, steps, (common, early, late, intruded) => {
      const backup = new Timeline().change(common, 1, 0)
      const lagging = backup.fork().change(early, 1, 100)
      const atCutOff = lagging.fork().change(late, 1, 200)
      const former = atCutOff.fork().change(intruded, 1, 300)
      const expected = backup.levels.map((level, i) => Math.min(level, atCutOff.levels[i]!))
      const restored = backup.fork().replay([lagging, former], 299)
      expect(restored.levels).toEqual(expected)
      // A second restore inherits the cut-off from the first one.
      expect(backup.fork().replay([former, restored]).levels).toEqual(expected)
    })
  )
})

it('a fork keeps what the other history has not revoked, and a second run changes nothing', async () => {
  await fc.assert(
    fc.property(steps, steps, steps, steps, fc.nat(8), (common, own, other, later, count) => {
      const base = new Timeline().change(common, 1, 0)
      const chosen = base.fork().change(own, 2, 100)
      const abandoned = base.fork().change(other, 3, 100)
      const counted = other.slice(0, count)
      const expected = chosen.levels.map((level, user) => {
        const seen = [base.levels[user]!, ...counted.flatMap(([of, to]) => (of === user ? to : []))]
        return seen.at(-1)! < Math.max(...seen) ? Math.min(level, seen.at(-1)!) : level
      })
      expect(chosen.replay([abandoned], 99 + count).levels).toEqual(expected)
      const afterwards = [...chosen.change(later, 2, 200).levels]
      expect(chosen.replay([abandoned]).levels).toEqual(afterwards)
    })
  )
})

it('ignores records that the chosen history may have had until they expired', () => {
  const { log } = new Timeline().change([[0, 0]], 1, 100)
  expect(missedRevocations([], [log], { sinceMs: 100 }).due).toHaveLength(1)
  expect(missedRevocations([], [log], { sinceMs: 101 }).copies).toEqual([])
})
