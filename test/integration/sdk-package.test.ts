import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { dataFolder } from '@ringset/control/config'
import { toolModules } from '@ringset/tools/installed.ts'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { bundlers } from '../support/bundlers.ts'
import { ClientPages } from '../support/client-page.ts'
import { checkedContents, librariesNamedIn } from '../support/contents.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { packageProblems } from '../support/package-linters.ts'
import { isLongRun } from '../support/sample.ts'
import { repetitions } from '../support/seed.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { blocks, readText } from '../tidy/files.ts'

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

/** Sends a message by each transport, and resolves with what the client says about them. */
const sendByEach = `
import { connect } from 'ringset-sdk/client'

async function sendByEach(token, ways) {
  const used = []
  for (const [address, polling] of ways) {
    const ann = await connect({ uid: 'ann', token, addresses: [address], polling, store: false })
    await ann.send({ to: 'cy' }, { text: 'hello' })
    used.push(ann.isPolling ? 'polling' : ann.gateway.split(':')[0])
    await ann.close()
  }
  return used
}
`

const bundledBackEnd = `${sendByEach}
import { LogicClient } from 'ringset-sdk'

const { token, ways, ...options } = JSON.parse(process.argv.at(-1))
sendByEach(token, ways).then(async used => {
  const logic = new LogicClient(options)
  await logic.append({ uid: 'shop', to: 'cy', body: 'hello' })
  await logic.close()
  console.log(used.join())
})
`

/** Typical application code, compiled with the strictest settings. */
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

const native = `
import { connect, type NativeSettings } from 'ringset-sdk/react-native'

export const open = (settings: NativeSettings) =>
  connect({ entry: 'https://chat.example', user: 'ann', ...settings }).then(ann => ann.uid)
`

const nodeTypes = { types: ['node'], typeRoots: [join(root, 'node_modules/@types')] }

let cluster: TestCluster
let folder: string
let packed: string
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ringset-consumer-'))
  const script = join(root, 'cmd/packaging/pack-sdk.ts')
  const words = [script, folder]
  packed = execFileSync(process.execPath, words, { cwd: root, encoding: 'utf8' }).trim()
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
  expect(readme).toContain('npm install ringset@file:')
  expect(readme).toContain("from 'ringset/client'")
  expect(readme).not.toMatch(/\]\([^#h]/)
  writeFileSync(join(folder, 'program.js'), program)
  const { credentialFile } = dataFolder(cluster.directory)
  const [gateway = ''] = cluster.gateways()
  const words = [gateway, cluster.token('bob'), cluster.peerAddress('m1'), credentialFile]
  const [web = ''] = cluster.gateways(undefined, true)
  const done = spawnSync(process.execPath, ['program.js', ...words, web], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 30_000
  })
  expect(done.stderr).toBe('')
  expect(done.stdout).toBe('shop hello true\n')
})

function waysOf(platform: 'node' | 'browser'): string[][] {
  const [web] = cluster.gateways(undefined, true)
  const byWeb = ['never', 'always'].map(polling => [web!, polling])
  return platform === 'node' ? [[cluster.gateways()[0]!, 'never'], ...byWeb] : byWeb
}

const backEndJobs = [
  ['esbuild', 'cjs'],
  ['Vite', 'esm'],
  ['webpack', 'cjs'],
  ['esbuild', 'esm'],
  ['Rollup', 'cjs']
] as const

it.for(backEndJobs.slice(0, isLongRun ? undefined : 3))(
  'a back end that %s has bundled as %s uses each transport',
  async ([tool, format]) => {
    const output = `node-${tool}.${format === 'cjs' ? 'cjs' : 'mjs'}`
    writeFileSync(join(folder, 'back-end.js'), bundledBackEnd)
    await bundlers[tool]({ folder, source: 'back-end.js', output, platform: 'node', format })
    expect(readFileSync(join(folder, output), 'utf8')).not.toMatch(/["']ringset-sdk(\/client)?["']/)
    const { credentialFile } = dataFolder(cluster.directory)
    const given = { token: cluster.token('ann'), ways: waysOf('node'), credentialFile }
    const words = [output, JSON.stringify({ ...given, addresses: [cluster.peerAddress('m1')] })]
    const done = await promisify(execFile)(process.execPath, words, {
      cwd: folder,
      timeout: 60_000
    })
    expect(done).toEqual({ stdout: 'tcp,ws,polling\n', stderr: '' })
  }
)

it('a page that each tool has bundled uses each transport', async () => {
  const pages = await ClientPages.start()
  onTestFinished(() => pages.close())
  const profile = await pages.profile()
  writeFileSync(join(folder, 'page.js'), `${sendByEach}\nglobalThis.sendByEach = sendByEach`)
  const tools = ['esbuild', 'Vite', 'Rollup', 'webpack'] as const
  for (const tool of tools.slice(0, isLongRun ? undefined : 2)) {
    const output = `page-${tool}.js`
    await bundlers[tool]({ folder, source: 'page.js', output, platform: 'browser', format: 'esm' })
    const page = await pages.open(profile)
    await page.route(/\.js$/, route =>
      route.fulfill({ path: join(folder, new URL(route.request().url()).pathname) })
    )
    await page.addScriptTag({ url: `/${output}`, type: 'module' })
    await page.waitForFunction('globalThis.sendByEach !== undefined')
    const given = JSON.stringify([cluster.token('ann'), waysOf('browser')])
    expect(await page.evaluate(`sendByEach(...${given})`), tool).toEqual(['ws', 'polling'])
  }
})

it('the package lists the libraries that it bundles, with their notices', async () => {
  const home = join(folder, 'node_modules/ringset-sdk')
  const code = readdirSync(home).filter(name => /\.c?js$/.test(name))
  const bundled = librariesNamedIn(...code.map(name => join(home, name)))
  expect(new Set(await checkedContents(home))).toEqual(new Set(bundled))
})

it('publint and attw find no problem', async () => {
  expect(await packageProblems(packed)).toEqual([])
})

it.each([
  ['a browser', typed, { module: 'esnext', moduleResolution: 'bundler', lib: ['es2023', 'dom'] }],
  ['Node', typed, { module: 'nodenext', lib: ['es2023', 'dom'] }],
  ['a back end', backEnd, { module: 'nodenext', lib: ['es2023'], ...nodeTypes }],
  [
    'React Native',
    native,
    { module: 'esnext', moduleResolution: 'bundler', lib: ['es2023', 'dom'] }
  ],
  ['CommonJS', backEnd, { module: 'node16', lib: ['es2023'], ...nodeTypes }]
])('has types for %s', (user, source, options) => {
  const file = user === 'CommonJS' ? 'program.cts' : 'program.ts'
  writeFileSync(join(folder, file), source)
  const compilerOptions = {
    types: [],
    ...options,
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    noEmit: true
  }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: [file] }))
  // The tools have the previous major version, which many applications still use.
  const compiler = join(isLongRun ? toolModules : join(root, 'node_modules'), 'typescript/bin/tsc')
  const { stdout } = spawnSync(process.execPath, [compiler, '-p', folder], { encoding: 'utf8' })
  expect(stdout).toBe('')
})

async function node(...words: string[]): Promise<string> {
  const options = { cwd: folder, env: { ...process.env, RINGSET_PROGRAM: root } }
  const { stdout, stderr } = await promisify(execFile)(process.execPath, words, options)
  return stdout + stderr
}

it('is small, and has one copy for `require` and `import`', async () => {
  const code = readFileSync(join(folder, 'node_modules/ringset-sdk/backend.js'), 'utf8')
  expect(code.length).toBeLessThan(600_000)
  const same = `import('ringset-sdk').then(sdk => console.log(sdk.LogicClient === require('ringset-sdk').LogicClient))`
  expect(await node('--no-warnings', '-e', same)).toBe('true\n')
})

const clustered = `
import cluster from 'node:cluster'
import { createClient } from 'ringset-sdk/client'

if (cluster.isPrimary) cluster.fork()
else {
  const options = { uid: 'eve', token: process.argv[2], addresses: [process.argv[3]], store: 'eve.json' }
  await createClient(options).connect()
  await createClient(options).connect().catch(error => console.log(error.code))
  process.exit()
}
`

it('locks a file store in a worker of node:cluster', async () => {
  writeFileSync(join(folder, 'clustered.js'), clustered)
  expect(await node('clustered.js', cluster.token('eve'), cluster.gateways()[0]!)).toBe(
    'DATA_LOCKED\n'
  )
})

const traced = `
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node'
import { logic } from './logic.mjs'
import './tracing.mjs'

const exporter = new InMemorySpanExporter()
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] })
provider.register()
await provider.getTracer('shop').startActiveSpan('order', async parent => {
  await logic.sequence('orders')
  await logic.group('none').dissolve().catch(() => {})
  await provider.forceFlush()
  for (const { name, status, parentSpanContext } of exporter.getFinishedSpans()) {
    console.log(name, status.message ?? 'ok', parentSpanContext.spanId === parent.spanContext().spanId)
  }
})
await logic.close()
`

describe('the examples of docs/build/logic-client.md', () => {
  beforeAll(() => {
    const names = blocks(readText('docs/build/logic-client.md'), 'js').map(example => {
      const name = /^\/\/ (\S+)/.exec(example)![1]!
      const code = example
        .replaceAll(/(from |require\()'ringset/g, '$&-sdk')
        .replace('127.0.0.1:7101', '127.0.0.1:1')
        .replace('127.0.0.1:7201', cluster.peerAddress('m1'))
        .replace('.ringset', cluster.directory)
      writeFileSync(join(folder, name), code)
      return name
    })
    expect(names).toEqual([
      'logic.mjs',
      'calls.mjs',
      'consumer.mjs',
      'tracing.mjs',
      'failover.test.cjs'
    ])
  })

  it('make calls', async () => {
    expect(await node('calls.mjs')).toBe('dora has 0 devices online\nemil has 0 devices online\n')
  })

  it('stream and replay messages in a small heap', { timeout: 1_800_000 }, async () => {
    const consume = (count: number) => node('--max-old-space-size=64', 'consumer.mjs', `${count}`)
    // Each of the 20 sessions gets more than 255 keys.
    const count = isLongRun ? repetitions({ usual: 100_000, explore: 250_000 }) : 5_200
    expect(await consume(count)).toBe(`${count} new messages\n`)
    expect(await consume(count + 7)).toBe('7 new messages\n')
  })

  it('create spans of OpenTelemetry', async () => {
    symlinkSync(join(toolModules, '@opentelemetry'), join(folder, 'node_modules/@opentelemetry'))
    writeFileSync(join(folder, 'traced.js'), traced)
    expect(await node('traced.js')).toBe('sequence ok true\ngroup.dissolve GROUP_NOT_FOUND true\n')
  })

  it('kill a leader in a test of Jest', { timeout: hangTimeoutMs(300_000) }, async () => {
    const jest = join(toolModules, 'jest/bin/jest.js')
    expect(await node(jest, '--no-color', '--cacheDirectory', join(folder, '.jest'))).toMatch(
      /^Tests: +1 passed, 1 total$/m
    )
  })
})
