import { reportFailure } from '@ringset/operations/terminal'
import { readText, writtenFiles } from '@ringset/test/tidy/files.ts'
import type { Argument, Option } from 'commander'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { isUserArgument, isUserOption } from './named-users.ts'
import { createProgram, leavesOf } from './program.ts'

interface Value {
  readonly name: string
  /** The name of the value, such as `uid`. */
  readonly placeholder: string
  readonly declared: Option | Argument
  readonly isUser: boolean
}

const values = leavesOf(await createProgram()).flatMap(([path, command]): Value[] => [
  ...command.options.flatMap(option => {
    const placeholder = /[<[](.*?)(\.\.\.)?[>\]]/.exec(option.flags)?.[1]
    const name = `${path} ${option.long}`
    return placeholder ? { name, placeholder, declared: option, isUser: isUserOption(option) } : []
  }),
  ...command.registeredArguments.map(argument => ({
    name: `${path} <${argument.name()}>`,
    placeholder: argument.name(),
    declared: argument,
    isUser: isUserArgument(argument, command)
  }))
])
const parse = ({ declared }: Value, text: string) =>
  declared.parseArg ? declared.parseArg(text, undefined) : text

describe('the declarations of the command line', () => {
  const times = values.filter(
    ({ name, placeholder }) =>
      /^(time|date|start)$/.test(placeholder) || /--(since|until|before)$/.test(name)
  )

  it.for(times)('$name reads times by the shared rule', value => {
    vi.stubEnv('TZ', 'Asia/Tokyo')
    onTestFinished(() => void vi.unstubAllEnvs())
    expect(parse(value, '2031-03-31 05:00')).toEqual(parse(value, '2031-03-31T07:00+02:00'))
    for (const text of ['2026-12-01', '2h']) expect(parse(value, text)).not.toBe('2h')
    expect(() => parse(value, '2031-04-31')).toThrow('At character 9: the day is out of range.')
  })

  it('have times and users', () => {
    expect(times).not.toEqual([])
    expect(values.filter(({ isUser }) => isUser)).not.toEqual([])
  })

  it('pass every value that names users to the shared parser', () => {
    const namesUsers = ({ placeholder, declared }: Value) =>
      /^(uids?|users?|members?|owner|person)$/.test(placeholder) ||
      /^(the )?(uids?|users?|members)( of| to| who|,|$)/.test(declared.description)
    const others = values.filter(value => namesUsers(value) && !value.isUser)
    // A number of users is not a user.
    expect(others.filter(({ placeholder }) => placeholder !== 'n').map(({ name }) => name)).toEqual(
      []
    )
    for (const list of values.filter(({ placeholder }) => placeholder === 'uids'))
      expect(parse(list, 'ann, @bob；')).toMatchObject([{ name: 'ann' }, { kind: 'handle' }])
  })
})

it('no command or page splits a list or reads a typed time by itself', () => {
  const sources = writtenFiles()
    .filter(file => /^(cmd|src\/(operations\/cli|features|web))\//.test(file))
    .filter(file => /\.tsx?$/.test(file) && !/\.test\.|^cmd\/packaging/.test(file))
    .filter(file => !file.startsWith('src/features') || file.includes('/tools/'))
  const matching = (pattern: RegExp) => sources.filter(file => pattern.test(readText(file)))
  expect(matching(/\.split\((',|\/\[?,)/)).toEqual([])
  // The statistics page reads the dates that the server has written.
  expect(matching(/Date\.parse\(|new Date\(`/)).toEqual(['src/web/console/view/statistics.tsx'])
  // A form with a date uses one of these, which call the shared parser.
  const forms = matching(/type="date(time-local)?"/)
  const parsing = matching(/\b(readTime|endOfDay|dayStartMs)\(/)
  expect(forms.filter(file => !parsing.includes(file))).toEqual([])
})

describe('a command', () => {
  async function stderrOf(...words: string[]) {
    using write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
    const program = await createProgram(words)
    await program.parseAsync(words, { from: 'user' }).catch(error => {
      for (const json of [false, true]) reportFailure(error, json)
    })
    return write.mock.calls.map(([text]) => text).join('')
  }

  it('refuses several users where it takes one at a time', async () => {
    expect(await stderrOf('group', 'remove', 'work', 'ann,bob')).toContain('expected one user')
    expect(await stderrOf('user', 'ban', 'ann;bob')).toContain('(at character 4)')
  })

  const secret = 'K7MDENGbPxRfiCY9EXAMPLEKEYq'
  it.for([
    ['status', '--connect', `https://ann:${secret}@example.org`],
    ['status', '--credential', `wJalr/${secret}`],
    ['backup', 'list', '--recovery-key', `AGE-SECRET-KEY-1${secret}`],
    ['backup', 'list', '--s3-credentials', `id:${secret}.!`],
    ['config', 'check', `rsk_${secret}`],
    ['config', 'check', `x -----BEGIN PRIVATE KEY-----\n${secret}`],
    ['api', `xoxb-${secret}`],
    ['api', 'send-message', `eyJhbGciOiJI.${secret}.c2ln`],
    ['deploy', 'domain', `https://example.org/#invitation=${secret}`],
    [`whsec_${secret}`]
  ])('does not repeat a secret: %j', async words => {
    const text = await stderrOf(...words)
    expect(text).toContain('error')
    expect(text).not.toContain(secret)
  })

  it('does not repeat a control character in any refused value', async () => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
    onTestFinished(() => write.mockRestore())
    const text = 'a\u001b[2J\u001b[8m\u009b\u202e\rb'
    for (const value of values) {
      try {
        parse(value, text)
      } catch (error) {
        for (const json of [false, true]) reportFailure(new Error(`${text} ${error}`), json)
      }
    }
    expect(write.mock.calls.length).toBeGreaterThan(100)
    expect(write.mock.calls.join('').replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u202e]/u)
  })
})
