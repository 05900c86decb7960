import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { shippedNode } from '../../cmd/packaging/shipped-node.ts'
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

  it('names only the Node that ships', () => {
    const named = readText(`.github/workflows/${name}`).match(/(?<=node-version: |node:)\d+/g) ?? []
    expect(named.filter(version => version !== shippedNode)).toEqual([])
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

it('the archive, the image, the gate and the comparison have one version of Node', () => {
  const { steps } = parse(readText('.github/workflows/artefacts.yml')).jobs.archive
  expect(JSON.stringify(steps)).toContain('"node-version-file":"cmd/packaging/node-version"')
  // These files cannot read that file.
  expect(readText('cluster-configs/deploy/Containerfile')).toContain(`BASE=node:${shippedNode}-`)
  expect(readText('.github/workflows/gate.yml')).toContain(`image: node:${shippedNode}-`)
  expect(readText('docs/operate/performance.md')).toContain(`Node v${shippedNode}.`)
})

it('a release waits for CI and the gate only, and all long runs start each night', () => {
  const workflowOf = (path: string) => parse(readText(path))
  const { jobs } = workflowOf('.github/workflows/release.yml')
  const awaited = (name: string): string[] =>
    [jobs[name].needs ?? []].flat().flatMap(other => [other, ...awaited(other)])
  const called = awaited('publish').flatMap(name => jobs[name].uses ?? [])
  const nightly = readdirSync(join(root, '.github/workflows'))
    .map(name => `.github/workflows/${name}`)
    .filter(path => workflowOf(path).on.schedule !== undefined)
  const commandsOf = (paths: string[]): string =>
    paths
      .flatMap(path => Object.values<Job>(workflowOf(path).jobs))
      .flatMap(job => job.steps?.map(step => step.run) ?? [])
      .join('\n')
  expect(commandsOf(called)).toMatch(/^\.ci\/run$/m)
  for (const command of ['.ci/run gate', 'test:mutants', 'builds.ts --safety', 'chaos soak']) {
    expect(commandsOf(called)).toContain(command)
    expect(commandsOf(nightly)).toContain(command)
  }
  const others = ['run explore', 'chaos sim', 'fuzz.test.ts', 'run bench', 'broken-builds.ts$']
  for (const command of others.map(text => new RegExp(text, 'm'))) {
    expect(commandsOf(called)).not.toMatch(command)
    expect(commandsOf(nightly)).toMatch(command)
  }
})

it('each release begins with its breaking changes and its security fixes', () => {
  const releases = readText('CHANGELOG.md').split(/^## /m).slice(1)
  const recent = releases.slice(
    0,
    releases.findIndex(text => text.startsWith('Earlier releases'))
  )
  expect(recent).not.toEqual([])
  for (const text of recent) {
    expect(text.match(/(?<=^### ).*/gm)!.slice(0, 2)).toEqual(['Breaking changes', 'Security'])
  }
})
