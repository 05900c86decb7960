import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { readText, root } from './files.ts'

interface Job {
  readonly permissions?: Record<string, string>
  readonly uses?: string
  readonly steps?: readonly { uses?: string; run?: string }[]
}

describe.each(readdirSync(join(root, '.github/workflows')))('the workflow %s', name => {
  const workflow = parse(readText(`.github/workflows/${name}`))
  const jobs = Object.values<Job>(workflow.jobs)

  it('names actions by the hash of a commit', () => {
    for (const { uses } of jobs.flatMap(job => job.steps ?? [job])) {
      if (uses !== undefined) expect(uses).toMatch(/^\.\/|@[0-9a-f]{40}$/)
    }
  })

  it('runs no code of the repository or of npm with a right to write or a secret', () => {
    expect(workflow.permissions).toEqual({ contents: 'read' })
    for (const job of jobs) {
      if (job.permissions === undefined && !JSON.stringify(job).includes('secrets')) continue
      for (const { uses, run } of job.steps ?? [{ uses: job.uses }]) {
        expect(uses ?? run).not.toMatch(/^\.\/|checkout|\b(npm|npx|node|docker (build|run))\b/)
      }
    }
  })
})
