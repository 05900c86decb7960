import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'

describe('drills with invalid arguments', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-refusals-'))
  const ringset = new CommandLine(folder, folder)
  afterAll(() => {
    ringset.close()
    rmSync(folder, { recursive: true, force: true })
  })

  it.each([
    ['run nosuch', 2, 'USAGE', /unknown scenario nosuch; built-in scenarios: .*leader-kill/],
    ['run nosuch.yaml', 1, 'CONFIG_INVALID', /nosuch\.yaml: cannot be read \(ENOENT\)/],
    ['run leader-kill --seed x', 2, 'USAGE', /--seed/],
    ['run leader-kill --duration 0', 2, 'USAGE', /a number of seconds above 0/],
    ['run set-down --duration 20', 2, 'USAGE', /set-down takes at least 70 s/],
    ['run leader-kill --accept-outages', 2, 'USAGE', /only valid with --attach/],
    ['run leader-kill --rate 0', 2, 'USAGE', /--rate/],
    ['suite --runs 0', 2, 'USAGE', /from 1 to 1000/],
    ['suite --only leader-kill,nosuch', 2, 'USAGE', /unknown scenario nosuch/]
  ])('are rejected before anything starts: %s', async (words, exit, code, text) => {
    const {
      code: ended,
      stdout,
      stderr
    } = await ringset.run('chaos', ...words.split(' '), '--json')
    expect([ended, stdout]).toEqual([exit, ''])
    const [line, ...others] = stderr.trim().split('\n')
    expect(others).toEqual([])
    expect(JSON.parse(line!).error).toMatchObject({ code, text: expect.stringMatching(text) })
    expect(readdirSync(folder)).toEqual([])
  })
})
