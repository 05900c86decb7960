import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { dataFolder } from '@ringset/server/config/data-folder.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { checkedContents, librariesNamedIn } from '../support/contents.ts'
import { isLongRun } from '../support/sample.ts'
import { TestCluster } from '../support/test-cluster.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

const program = `
import { connect, RingsetError } from 'ringset-sdk/client'
import { LogicClient, RingsetError as same } from 'ringset-sdk'

const [gateway, token, router, credentialFile, web] = process.argv.slice(2)
const bob = await connect({ uid: 'bob', token, addresses: [gateway] })
const logic = new LogicClient({ addresses: [router], credentialFile })
await logic.append({ uid: 'shop', to: 'bob', body: 'hello' })
for await (const message of bob.messages()) {
  console.log(message.from, message.text, RingsetError === same)
  message.ack()
  break
}
const overWebSocket = await connect({ uid: 'bob', token, addresses: [web] })
await Promise.all([bob.close(), overWebSocket.close(), logic.close()])
`

/** What a developer writes, with the strictest settings. */
const typed = `
import { connect, type Message, RingsetError } from 'ringset-sdk/client'

export async function chat(show: (message: Message) => void): Promise<number> {
  await using ann = await connect({ entry: 'https://chat.example', user: 'ann', password: 'x' })
  ann.on('message', show)
  ann.on('state', ({ state, error }) => state === 'closed' && error?.code === 'KICKED')
  const { messages } = await ann.history('p2p/ann/bob', { newest: 50 })
  try {
    return (await ann.send({ to: 'bob' }, 'hello', { key: 'one' })).msgid + messages.length
  } catch (error) {
    if (error instanceof RingsetError && error.outcome === 'not-done') return 0
    throw error
  }
}
`

const backEnd = `
import { LogicClient, type NumberRange, type Sent } from 'ringset-sdk'

export async function order(credentialFile: string): Promise<[NumberRange, Sent]> {
  await using logic = new LogicClient({ addresses: ['127.0.0.1:7101'], credentialFile })
  const body = 'on its way'
  return [await logic.sequence('orders'), await logic.append({ uid: 'shop', to: 'ann', body })]
}
`

const nodeTypes = { types: ['node'], typeRoots: [join(root, 'node_modules/@types')] }

let cluster: TestCluster
let folder: string
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ringset-consumer-'))
  const script = join(root, 'cmd/packaging/pack-sdk.ts')
  const words = ['--import', 'tsx', script, folder]
  const packed = execFileSync(process.execPath, words, { cwd: root, encoding: 'utf8' }).trim()
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  execFileSync('npm', ['install', '--offline', '--silent', packed], { cwd: folder })
  cluster = await TestCluster.startSmall()
})
afterAll(async () => {
  await cluster?.close()
  rmSync(folder, { recursive: true, force: true })
})

it('the package of the SDK needs no other package', async () => {
  const manifest = JSON.parse(
    readFileSync(join(folder, 'node_modules/ringset-sdk/package.json'), 'utf8')
  )
  expect(manifest).not.toHaveProperty('dependencies')
  const readme = readFileSync(join(folder, 'node_modules/ringset-sdk/README.md'), 'utf8')
  expect(readme).toContain("from 'ringset-sdk/client'")
  expect(readme).toMatch(/^# The SDK\n\n```sh\nnpm install .\/ringset-sdk/)
  expect(readme).not.toMatch(/\]\([^#h]/)
  writeFileSync(join(folder, 'program.js'), program)
  const { credentialFile } = dataFolder(cluster.directory)
  const [gateway = ''] = cluster.gateways()
  const words = [gateway, cluster.token('bob'), cluster.peerAddress('s1-a'), credentialFile]
  const [web = ''] = cluster.gateways(undefined, true)
  const done = spawnSync(process.execPath, ['program.js', ...words, web], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 30_000
  })
  expect(done.stderr).toBe('')
  expect(done.stdout).toBe('shop hello true\n')
})

it('the package lists the libraries that it bundles, with their notices', async () => {
  const home = join(folder, 'node_modules/ringset-sdk')
  const code = readdirSync(home).filter(name => /\.c?js$/.test(name))
  const bundled = librariesNamedIn(...code.map(name => join(home, name)))
  expect(new Set(await checkedContents(home))).toEqual(new Set(bundled))
})

it.each([
  ['a browser', typed, { module: 'esnext', moduleResolution: 'bundler', lib: ['es2023', 'dom'] }],
  ['Node', typed, { module: 'nodenext', lib: ['es2023', 'dom'] }],
  ['a back end', backEnd, { module: 'nodenext', lib: ['es2023'], ...nodeTypes }]
])('has types for %s', (_, source, options) => {
  writeFileSync(join(folder, 'program.ts'), source)
  const compilerOptions = {
    types: [],
    ...options,
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    noEmit: true
  }
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ compilerOptions, files: ['program.ts'] })
  )
  const compiler = join(root, 'node_modules', isLongRun ? 'typescript' : 'typescript-7', 'bin/tsc')
  const { stdout } = spawnSync(process.execPath, [compiler, '-p', folder], { encoding: 'utf8' })
  expect(stdout).toBe('')
})
