import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { Drill } from '../support/drill.ts'

/** The test damages one of this scenario's nodes during the drill. */
const spoiled = `name: spoiled
seconds: 4
sets: 1
arbiters: 1
workload: { users: 8, messagesPerSecond: 20 }
faults: [{ do: kill, target: node s1-b, at: 2, seconds: 0.5 }]
`

describe.skipIf(process.platform !== 'linux')('a drill that cannot be carried out', () => {
  let drill: Drill
  afterEach(() => rmSync(drill.folder, { recursive: true, force: true }))

  it('reports a process that ended unexpectedly, and a cluster that does not recover', async () => {
    drill = new Drill(spoiled)
    await drill.said('  load\n')
    const dead = [...drill.processes()].find(([, line]) => line.includes(' node run s1-b '))!
    process.kill(dead[0], 'SIGKILL')
    const [cluster] = readdirSync(drill.temporary)
    // Damage within this folder would be repaired. Without the folder, the node cannot start.
    const database = join(drill.temporary, cluster!, 'nodes', 's1-b', 'db')
    rmSync(database, { recursive: true })
    writeFileSync(database, 'no folder')
    expect(await drill.ended, drill.progress).toBe(1)
    const report = JSON.parse(readFileSync(join(drill.report, 'report.json'), 'utf8'))
    expect(report).toMatchObject({ verdict: 'fail', messages: { lost: 0 } })
    const checks = report.checks as { name: string; ok: boolean; examples: string[] }[]
    const named = (wanted: string) => checks.find(({ name }) => name === wanted)!
    expect(named('carried-out')).toMatchObject({
      ok: false,
      examples: [expect.stringMatching(/^kill: NOT_RUNNING, /)]
    })
    expect(named('recovery').ok).toBe(false)
    expect(named('recovery').examples[0]).toMatch(/node s1-b (has )?exited/)
    expect(named('recovery').examples).toContainEqual(expect.stringMatching(/^log of s1-/))
    expect(readFileSync(join(drill.report, 'history.jsonl'), 'utf8')).toContain('"receive"')
    expect(readdirSync(drill.temporary)).toEqual([])
    expect(drill.processes()).toEqual(new Map())
  })
})
