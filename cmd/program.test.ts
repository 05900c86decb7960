import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ServerApi } from '@ringset/net/proto/api'
import type { Command } from 'commander'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { beginsWith, guessedCommands, refuseGuessedCommand } from './command-words.ts'
import { bodyOf } from './commands/users/api.ts'
import { completions } from './completion.ts'
import { createProgram, leavesOf } from './program.ts'

// Examples are longest with `npx ringset`.
vi.stubEnv('npm_command', 'exec')
const program = await createProgram().finally(() => vi.unstubAllEnvs())

const all = (command: Command): Command[] => [command, ...command.commands.flatMap(all)]

function helpOf(command: Command): string {
  let help = ''
  command.configureOutput({ writeOut: text => (help += text) })
  command.outputHelp()
  return help
}

describe('help', () => {
  it('fits 80 columns for every command', () => {
    const lines = all(program)
      .map(helpOf)
      .flatMap(text => text.split('\n'))
    expect(lines).not.toEqual([])
    expect(lines.filter(line => line.length > 80)).toEqual([])
  })

  it('shows all top-level commands', () => {
    const help = helpOf(program)
    expect(help.match(/^ {2}\w/gm)).toHaveLength(program.commands.length)
  })

  it('suggests a command for a typo', async () => {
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
})

const leaves = leavesOf(program)
const has = (command: Command, option: string) =>
  command.options.some(({ long }) => long === option)
const namesWhere = (test: (name: string, command: Command) => boolean) =>
  leaves.flatMap(([name, command]) => (test(name, command) ? name : []))

describe('conventions', () => {
  it('an option takes the same kind of value everywhere', () => {
    const synonyms = [
      ['n', 'count', 'list', 'seconds', 's', 'm'],
      [
        'name',
        'names',
        'id',
        'text',
        'group',
        'set',
        'sets',
        'tenant',
        'tenants',
        'site',
        'name=hosts'
      ],
      ['prefix', 'prefixes'],
      ['time', 'date', 'start', 'msgid'],
      ['file', 'dir']
    ]
    const kinds = new Map<string, Set<string>>()
    for (const { long = '', flags } of leaves.flatMap(([, command]) => command.options)) {
      const value = /[<[](.*?)(\.\.\.)?[>\]]/.exec(flags)?.[1] ?? 'flag'
      const kind = synonyms.find(words => words.includes(value))?.[0] ?? value
      kinds.set(long, (kinds.get(long) ?? new Set()).add(kind))
    }
    expect([...kinds].filter(([, found]) => found.size > 1)).toEqual([])
  })

  it('a command that removes something asks, unless another command undoes it', () => {
    const removes =
      /\b(remove|replace|delete|erase|revoke|dissolve|discard|uninstall|restore|recover|accept-loss)$/
    expect(namesWhere((name, command) => removes.test(name) && !has(command, '--yes'))).toEqual([
      'set pin remove',
      'user push remove',
      'group remove'
    ])
  })

  it.each([
    'app bot delete b',
    'app events discard s 1-1',
    'app key revoke k',
    'app webhook remove g 1 --as ann',
    'api erase-user uid=ann',
    'group delete g',
    'group dissolve g',
    'node arbiter remove 1',
    'set replica remove s1 1',
    'user sign-out --all'
  ])('without a terminal, `%s` needs --yes', async line => {
    const run = program.parseAsync([...line.split(' '), '--json'], { from: 'user' })
    await expect(run).rejects.toMatchObject({ code: 'PLAN_UNCONFIRMED' })
  })

  it('only servers, logs and interactive commands lack --json', () => {
    expect(namesWhere((_, command) => !has(command, '--json'))).toEqual([
      'node run',
      'node logs',
      'deploy relay run',
      'chat open',
      'chat call stream',
      'chaos lab',
      'completion',
      'help'
    ])
  })
})

it('a guessed command names the commands that exist', () => {
  expect(() => refuseGuessedCommand(['stop'])).toThrow('`ringset down` or `ringset node stop`')
  for (const name of Object.values(guessedCommands).flat())
    expect(
      leaves.some(([leaf]) => beginsWith(name.split(' '), leaf)),
      name
    ).toBe(true)
})

it('`api` types its fields by the schema', () => {
  const { updateConversation, getProfiles } = ServerApi.method
  const pairs = ['uid=007', 'to=a=b', 'settings.blocked=true', 'settings.clearedTo=7']
  expect(bodyOf(updateConversation.input, pairs)).toEqual({
    uid: '007',
    to: 'a=b',
    settings: { blocked: true, clearedTo: 7 }
  })
  expect(bodyOf(getProfiles.input, ['uids=a', 'uids=b'])).toEqual({ uids: ['a', 'b'] })
  expect(() => bodyOf(updateConversation.input, ['to=a', 'to=b'])).toThrow('only one value')
  expect(() => bodyOf(getProfiles.input, ['uids=a,b'])).toThrow('repeat uids=')
  expect(() => bodyOf(getProfiles.input, ['__proto__.a=1'])).toThrow('there is no field')
})

it('a handle is looked up in the deployment that the command works on', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-handle-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'connect'), '127.0.0.1:1\n')
  const own = await createProgram(['user'])
  const run = own.parseAsync(['user', 'show', '@ann', '--data', folder], { from: 'user' })
  // Local nodes are looked for, giving NOT_RUNNING, only if the folder has no `connect` file.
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
    ['config explain raft.heart', ['raft.heartbeatMs']],
    ['explain NO_LEA', ['NO_LEADER']],
    ['up -c ', []],
    ['config check ', []],
    ['nothing s', []]
  ])('of "%s"', async (line, expected) => {
    expect(await complete(line)).toEqual(expected)
  })
})
