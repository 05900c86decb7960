import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Command } from 'commander'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { completions } from './completion.ts'
import { fullHelp } from './help.ts'
import { createProgram } from './program.ts'

// Examples are longest with `npx ringset`.
vi.stubEnv('npm_command', 'exec')
const program = await createProgram(() => true).finally(() => vi.unstubAllEnvs())

const all = (command: Command): Command[] => [command, ...command.commands.flatMap(all)]

function helpOf(command: Command): string {
  let help = ''
  command.configureOutput({ writeOut: text => (help += text) })
  command.outputHelp()
  return help
}

describe('help', () => {
  it('fits 80 columns for every command', () => {
    const lines = [...all(program).map(helpOf), fullHelp(program)].flatMap(text => text.split('\n'))
    expect(lines.length).toBeGreaterThan(500)
    expect(lines.filter(line => line.length > 80)).toEqual([])
  })

  it('shows 15 commands first, and how to get the others', () => {
    const help = helpOf(program)
    expect(help.match(/^ {2}\w/gm)).toHaveLength(15)
    expect(help).toContain('ringset help --all')
  })

  it('suggests a command that it does not show', async () => {
    const run = program.parseAsync(['tennant'], { from: 'user' })
    await expect(run).rejects.toThrow('Did you mean tenant?')
  })

  it('of a command is also `help COMMAND`', async () => {
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
    onTestFinished(() => write.mockRestore())
    await program.parseAsync(['help', 'set', 'add'], { from: 'user' })
    expect(write.mock.calls[0]![0]).toMatch(/^Usage: ringset set add /)
    const unknown = program.parseAsync(['help', 'set', 'nothing'], { from: 'user' })
    await expect(unknown).rejects.toMatchObject({ code: 'USAGE' })
  })

  it('lists all commands in groups of a few', () => {
    expect(fullHelp(program).match(/^ {2}\w/gm)).toHaveLength(program.commands.length)
    const groups = fullHelp(program).split('\n\n').slice(3)
    expect(groups.length).toBeGreaterThan(4)
    expect(groups[0]).toMatch(/^Start and observe:\n {2}up /)
    for (const group of groups) expect(group.match(/^ {2}\w/gm)!.length, group).toBeLessThan(13)
  })
})

it('a handle is looked up in the deployment that the command works on', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-handle-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'connect'), '127.0.0.1:1\n')
  const own = await createProgram(name => name === 'profile')
  const run = own.parseAsync(['profile', 'show', '@ann', '--data', folder], { from: 'user' })
  // Only a folder without the file `connect` is searched for local nodes, with NOT_RUNNING.
  await expect(run).rejects.toMatchObject({ code: 'SECRET_MISSING' })
})

describe('completion', () => {
  const complete = async (line: string) =>
    (await completions(program, line.split(' '))).map(completion => completion.split('\t')[0])

  it.each([
    ['sta', ['status']],
    ['config r', ['rollback']],
    ['status --js', ['--json']],
    ['completion ', ['bash', 'zsh', 'fish']],
    ['config set --comment get log.l', ['log.level']],
    ['config explain raft.tick', ['raft.tickMs']],
    ['explain NO_LEA', ['NO_LEADER']],
    ['up -c ', []],
    ['config check ', []],
    ['nothing s', []]
  ])('of "%s"', async (line, expected) => {
    expect(await complete(line)).toEqual(expected)
  })
})
