import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { commandsIn } from '../support/remedies.ts'
import { builtProgram } from '../support/test-cluster.ts'

const cwd = mkdtempSync(join(tmpdir(), 'ringset-two-'))
mkdirSync(join(cwd, 'deploy'))
writeFileSync(join(cwd, 'deploy', 'connect'), '127.0.0.1:1\n')
afterAll(() => rmSync(cwd, { recursive: true }))

const errorsOf = (...words: string[]): string => errorsWith({}, ...words)

function errorsWith(variables: Record<string, string>, ...words: string[]): string {
  const env = { PATH: process.env.PATH, ...variables }
  const { stderr } = spawnSync(process.execPath, [builtProgram, ...words], { cwd, env })
  return `${stderr}`.replace(/\s+/g, ' ')
}

it('`up` refuses to start a cluster beside a deployment', () => {
  expect(errorsOf('up', '--detach', '-c', 'none.yaml')).toMatch(/DEPLOYED.*ringset deploy install/)
  expect(existsSync(join(cwd, '.ringset'))).toBe(false)
})

describe('with two clusters', () => {
  beforeAll(() => void mkdirSync(join(cwd, '.ringset', 'nodes'), { recursive: true }))

  it('a change refuses to choose, and gives the command for each', () => {
    const refusal = errorsOf('user', 'ban', '--', "o'hara")
    expect(refusal).toContain('error USAGE')
    expect(commandsIn(refusal)).toEqual(
      ['.ringset', 'deploy'].map(data => `user ban --data ${data} -- 'o'\\''hara'`)
    )
    // A handle is looked up before the command's own hooks run.
    const [local, deployed] = commandsIn(errorsOf('user', 'ban', '@eve'))
    expect(errorsOf(...local!.split(' '))).toContain('NOT_RUNNING')
    expect(errorsOf(...deployed!.split(' '))).toContain('deploy/')
  })

  it('a change names a cluster that the environment has selected', () => {
    expect(errorsWith({ RINGSET_DATA: 'deploy' }, 'user', 'ban', 'eve')).toMatch(
      /^cluster: \S+\/deploy /
    )
  })

  it('a read says which one it applies to', () => {
    const warning = /^warning: .* cluster in \.ringset, .* add --data deploy/
    expect(errorsOf('config', 'get')).toMatch(warning)
    expect(errorsOf('user', 'team-links')).toMatch(warning)
    expect(errorsOf('user', 'team-links', '--end', 'x')).toContain('two clusters')
  })
})
