import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { healthOf } from '@ringset/control/health'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { TestCluster } from '../support/test-cluster.ts'
import { blocks, readText } from '../tidy/files.ts'

interface Program {
  /** The heading above the program in docs/build/client.md. */
  readonly heading: string
  /** Setup code that the documentation assumes. */
  readonly before?: string
  readonly after?: string
}

const client = `import * as sdk from 'ringset/client'
const client = await sdk.connect({ entry: 'http://127.0.0.1:7080', user: 'ann' })
const { session } = await client.send({ to: 'bob' }, 'first')
const show = (..._: unknown[]): void => {}
`
const team = `${client}await client.group('team').create({ title: 'The team', members: ['bob', 'cid'] })
`
const close = 'await client.close()'

/** In the order of the page. */
const programs: readonly Program[] = [
  { heading: 'The SDK' },
  { heading: 'A first program' },
  {
    heading: 'Sending',
    before: `${team}const bytes = Uint8Array.of(1)\nconst drafts = [{ to: 'bob', body: 'draft' }]`,
    after: close
  },
  {
    heading: 'Receiving',
    before: `${client}let saved = 0
const save = async (_: sdk.Message): Promise<void> => {
  // Both receive the first message.
  if (++saved === 2) setTimeout(() => client.close())
}`,
    after: `if (saved < 2) throw new Error('a message was not processed')`
  },
  { heading: 'History', before: `${client}const messages = [{ msgid: 2 }]`, after: close },
  { heading: 'A live inbox', before: `${client}const message = { msgid: 1 }`, after: close },
  { heading: 'A live inbox', before: `${client}const hide = show`, after: close },
  { heading: 'A live conversation', before: client, after: close },
  {
    heading: 'Edits, reactions and pins',
    before: `${client}const { msgid } = await client.send({ to: 'bob' }, 'hello')`,
    after: close
  },
  { heading: 'Groups', before: client, after: close },
  { heading: 'Settings, blocking and privacy', before: client, after: close },
  { heading: 'Signals', before: `${client}const showTyping = show`, after: close },
  { heading: 'Presence', before: `${client}const showOnline = show`, after: close },
  { heading: 'Browsers', before: 'const show = console.log\nconst showUnsent = console.log' },
  {
    heading: 'One outbox for all tabs',
    before: `${client}const stored = new Map<string, string>()
const localStorage = {
  get length() { return stored.size },
  key: (index: number) => [...stored.keys()][index] ?? null,
  getItem: (key: string) => stored.get(key) ?? null,
  setItem: (key: string, value: string) => void stored.set(key, value),
  removeItem: (key: string) => void stored.delete(key)
}
const bytesOf = async (_: string) => new Blob(['the plan'])
const draw = show
const conversation = client.conversation({ session })`,
    after: `if (outbox.size !== 2) throw new Error('an entry is missing')\noutbox.close()\n${close}`
  },
  {
    heading: 'Reading offline',
    before: `import { MemoryStore } from 'ringset/client'
const store = new MemoryStore()
const show = (_: unknown): void => {}`,
    after: `await listed\n${close}`
  }
]

const page = readFileSync(new URL('../../docs/build/client.md', import.meta.url), 'utf8')
const headingOf = (index: number): string =>
  [...page.slice(0, index).matchAll(/^#+ (.+)$/gm)].at(-1)![1]!
const found = [...page.matchAll(/^```ts\n(.*?)^```$/gms)].map(({ index, 1: text = '' }) => ({
  heading: headingOf(index),
  text
}))
const root = fileURLToPath(new URL('../../', import.meta.url))
/** In the folder of the package, which can import itself by its name. */
const folder = join(root, 'dist', 'documented')
const run = promisify(execFile)

let test: TestCluster
let entry: string
const files: string[] = []

beforeAll(async () => {
  test = await TestCluster.startSmall()
  entry = (await test.status()).entries[0]!.url.replace(/\/$/, '')
  mkdirSync(folder, { recursive: true })
  for (const [i, { before = '', after = '' }] of programs.entries()) {
    const text = `${before}\n${found[i]?.text}\n${after}\nexport {}\n`
      .replaceAll('http://127.0.0.1:7080', entry)
      .replaceAll('127.0.0.1:7101', test.peerAddress('m1'))
    files.push(join(folder, `${i}.ts`))
    writeFileSync(files.at(-1)!, text)
  }
})
afterAll(async () => {
  rmSync(folder, { recursive: true, force: true })
  await test?.close()
})

it('all programs of docs/build/client.md are listed here', () => {
  expect(found.map(({ heading }) => heading)).toEqual(programs.map(({ heading }) => heading))
})

it('they have correct types', async () => {
  const compiler = join(root, 'node_modules/typescript/bin/tsc')
  const options =
    '--noEmit --ignoreConfig --strict --skipLibCheck --target esnext --module nodenext --types node'
  const words = [compiler, ...options.split(' '), '--lib', 'esnext,dom', ...files]
  const { stdout } = await run(process.execPath, words, { cwd: folder }).catch(error => error)
  expect(stdout).toBe('')
})

it("the README's program prints its results, ends, and leaves no warning", async () => {
  const program = blocks(readText('README.md'), 'ts')[0]!
    .replace('http://127.0.0.1:7080', entry)
    // The tour kills the first node.
    .replace('127.0.0.1:7101', '127.0.0.1:1')
    .replace('127.0.0.1:7201', test.peerAddress('m1'))
    .replace('.ringset', test.directory)
    .replaceAll(/'(ann|bob)'/g, "'$1-2'")
  const words = ['--input-type=module', '-e', program]
  const { stdout } = await run(process.execPath, words, { cwd: root, timeout: 30_000 })
  expect(stdout).toMatch(/^sent 1$.*msgid: 1,.*set: 's[12]'/ms)
  const findings = async () => healthOf(await test.cluster.control.sample()).findings
  await expect
    .poll(async () => (await findings()).filter(({ text }) => /orders/.test(text)))
    .toEqual([])
})

it('the first program is plain JavaScript', async () => {
  const { text } = found.find(({ heading }) => heading === 'A first program')!
  const program = text.replace('http://127.0.0.1:7080', entry).replaceAll("'ann'", "'ann-3'")
  const words = ['--input-type=module', '-e', program]
  const { stdout } = await run(process.execPath, words, { cwd: root, timeout: 30_000 })
  expect(stdout).toContain('message 1 of 1')
})

it('they run to their end', async () => {
  const inNode = files.filter((_, i) => programs[i]!.heading !== 'Browsers')
  const runner = join(folder, 'all.ts')
  writeFileSync(runner, inNode.map(file => `await import('${file}')\n`).join(''))
  const env = { ...process.env, CREDENTIAL: join(test.directory, 'credential') }
  const words = [runner]
  const { stdout, stderr } = await run(process.execPath, words, { cwd: root, env, timeout: 30_000 })
  expect(stderr).toBe('')
  expect(stdout).toMatch(/^message 1 of 1$/m)
})
