import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { packagePath } from '@ringset/control/machine'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { type ApiCluster, startApiCluster } from '../support/api-cluster.ts'
import { scenarios, usersCheck } from '../support/client-drill.ts'
import { compileDart } from '../support/dart.ts'
import { programPath } from '../support/programs.ts'
import { isExploring } from '../support/seed.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-http-clients-'))
const file = (name: string): string => join(folder, name)
const java = (): string[] => [programPath('Java'), '-cp', `${programPath('Gson')}:${file('java')}`]

/** The commands of each example: for a person, and for a drill. */
const examples = {
  Python: () => ({
    chat: ['python3', file('python/client.py')],
    drill: ['python3', file('python/drill.py')]
  }),
  Go: () => ({ chat: [file('go/chat')], drill: [file('go/drill')] }),
  Java: () => ({ chat: [...java(), 'Client'], drill: [...java(), 'Drill'] })
}
const languages = Object.keys(examples) as (keyof typeof examples)[]

beforeAll(() => {
  cpSync(packagePath('docs', 'examples', 'http'), folder, { recursive: true })
  for (const name of ['chat', 'drill']) {
    const words = ['build', '-o', name, 'client.go', `${name}.go`]
    execFileSync(programPath('Go'), words, { cwd: file('go') })
  }
  const compiler = ['-m', 'jdk.compiler/com.sun.tools.javac.Main', '-cp', programPath('Gson')]
  execFileSync(programPath('Java'), [...compiler, 'Client.java', 'Drill.java'], {
    cwd: file('java')
  })
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const foreignError = 'HTTP/1.1 502 Bad Gateway\r\ncontent-length: 16\r\n\r\n{"message":"no"}'

/** What a proxy makes of the first responses, before it closes each connection. */
const damages: readonly ((response: Buffer) => Buffer | string)[] = [
  response => response.subarray(0, 10),
  response => response.subarray(0, response.indexOf('content-length')),
  response => response.subarray(0, -10),
  // Only the final newline is missing, so the body is valid JSON.
  response => response.subarray(0, -1),
  () => foreignError
]

/** Starts that proxy, and returns its URL. */
async function damagingProxy(url: string): Promise<string> {
  const left = [...damages]
  const proxy = createServer(client => {
    const server = connect(Number(new URL(url).port), '127.0.0.1')
    for (const socket of [client, server]) socket.on('error', () => {})
    client.on('close', () => server.destroy()).pipe(server)
    const damage = left.shift()
    if (damage === undefined) server.pipe(client)
    else server.once('data', response => client.end(damage(response)))
  })
  onTestFinished(() => void proxy.close())
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
}

describe('a person', () => {
  let site: ApiCluster
  beforeAll(async () => {
    site = await startApiCluster()
  })
  afterAll(() => site?.test.close())

  it.for(languages)('chats with the example in %s, after broken responses', async uid => {
    const [program, ...words] = examples[uid]().chat
    const child = spawn(program!, [...words, await damagingProxy(site.url), site.test.token(uid)])
    onTestFinished(() => void child.kill())
    let output = ''
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', data => {
        output += data
      })
    }
    child.stdin.write(`${'x'.repeat(65)} refused\nbob Hello there\n`)
    await expect.poll(() => output, { timeout: 60_000 }).toContain(`${uid}: Hello there\n`)
    await site.test.cluster.control.api.sendMessage({ from: 'bob', to: uid, text: 'Hi' })
    await expect.poll(() => output).toContain('bob: Hi\n')
    expect(output).toContain('BAD_UID')
  })
})

describe.skipIf(process.platform !== 'linux')('in a drill', () => {
  it('the SDK for Dart passes leader-kill', async () => {
    const program = await compileDart('exe', 'example/drill.dart')
    const result = await usersCheck(scenarios['leader-kill'], [program])
    expect(result, JSON.stringify(result)).toMatchObject({ exit: 0, ok: true })
  })

  // The SDK for Dart has the same drill as the last two, which also meet broken responses above.
  const drills = [
    ['Python', 'set-down'],
    ['Go', 'leader-kill'],
    ['Java', 'leader-kill']
  ] as const
  it.for(drills.slice(0, isExploring ? undefined : 1))(
    'the example in %s passes %s',
    async ([language, name]) => {
      const result = await usersCheck(scenarios[name], examples[language]().drill)
      expect(result, JSON.stringify(result)).toMatchObject({ exit: 0, ok: true })
      expect(result.detail).toMatch(/received once in order; the program had [1-9]\d* kills?,/)
    }
  )
})
