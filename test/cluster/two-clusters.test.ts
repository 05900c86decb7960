import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { builtProgram } from '../support/test-cluster.ts'

const cwd = mkdtempSync(join(tmpdir(), 'ringset-two-'))
mkdirSync(join(cwd, 'deploy'))
writeFileSync(join(cwd, 'deploy', 'connect'), '127.0.0.1:1\n')
afterAll(() => rmSync(cwd, { recursive: true }))

function errorsOf(...words: string[]): string {
  const env = { PATH: process.env.PATH }
  const { stderr } = spawnSync(process.execPath, [builtProgram, ...words], { cwd, env })
  return `${stderr}`.replace(/\s+/g, ' ')
}

it('`up` refuses to start a cluster beside a deployment', () => {
  expect(errorsOf('up', '--detach', '-c', 'none.yaml')).toMatch(/DEPLOYED.*ringset deploy install/)
  expect(existsSync(join(cwd, '.ringset'))).toBe(false)
})

it('a command that could mean two clusters names the one that it applies to', () => {
  mkdirSync(join(cwd, '.ringset', 'nodes'), { recursive: true })
  expect(errorsOf('user', 'ban', 'eve')).toMatch(/cluster in \.ringset, .* add --data deploy/)
  expect(errorsOf('user', 'ban', 'eve', '--data', '.ringset')).not.toContain('warning')
})
