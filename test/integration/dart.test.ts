import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { connect } from 'node:net'
import { dirname, join } from 'node:path'
import { SettingsOperator } from '@ringset/operations/operators'
import { HandlerError } from '@ringset/sdk/backend'
import pMap from 'p-map'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { compileDart, dart, startDartDriver } from '../support/dart.ts'
import { programPath } from '../support/programs.ts'
import { allowLoopback, PushEndpoint } from '../support/push-endpoint.ts'
import type { TestCluster } from '../support/test-cluster.ts'
import { blocks, readText } from '../tidy/files.ts'
import { startAppServer, startFront } from './conformance/app-server.ts'
import { listen } from './conformance/stage.ts'

let cluster: TestCluster
let ports: { entry: number; api: number }
const urlOf = (port: number): string => `http://127.0.0.1:${port}`
const addresses = () => ({ RINGSET_URL: urlOf(ports.entry), RINGSET_API: urlOf(ports.api) })

beforeAll(async () => {
  ;({ cluster, ports } = await startAppServer(allowLoopback))
})
afterAll(() => cluster?.close())

/** The options of `dart analyze`. The conda-forge SDK has no `version` file. */
async function sdkOptions(): Promise<string[]> {
  const sdk = dirname(dirname(realpathSync(programPath('Dart'))))
  if (existsSync(join(sdk, 'version')) || !existsSync(join(sdk, 'conda-meta'))) return []
  const completed = join(cluster.directory, 'dart-sdk')
  mkdirSync(completed)
  for (const name of readdirSync(sdk)) symlinkSync(join(sdk, name), join(completed, name))
  writeFileSync(join(completed, 'version'), /\d+\.\d+\.\d+/.exec(await dart(['--version']))![0])
  return [`--sdk-path=${completed}`]
}

it('the package and the programs of its README are formatted, and have no findings', async () => {
  await dart(['format', '--output=none', '--set-exit-if-changed', '.'])
  const copy = dirname(await compileDart('kernel', 'test/driver.dart'))
  const programs = blocks(readText('src/sdk/dart/README.md'), 'dart').filter(text =>
    text.includes(' main(')
  )
  expect(programs).not.toEqual([])
  for (const [i, text] of programs.entries()) {
    writeFileSync(join(copy, `ringset/example/readme_${i}.dart`), text)
  }
  const output = await dart(['analyze', '--fatal-infos', ...(await sdkOptions())])
  expect(output).toContain('No issues found')
})

it('passes its tests that need no cluster', async () => {
  expect(await dart(['test/store_test.dart'])).toMatch(/^(ok .*\n){23}$/)
})

it('passes its tests against a cluster', async () => {
  const push = await PushEndpoint.start()
  const cli = new CommandLine(cluster.directory, cluster.directory)
  onTestFinished(() => push.close())
  const { key } = await cli.json<{ key: string }>(
    'app',
    'key',
    'create',
    'echo',
    '--scope',
    'handlers'
  )
  const echo = async ({ data }: { data: unknown }) => {
    if (data === 'refuse') throw new HandlerError('NO', 'It is refused.')
    return data as never
  }
  await cluster.logicClient().serve({ echo }, { key })
  const { endpoint, keys } = push.subscription('gus')
  const file = join(cluster.directory, 'ola.db')
  const driver = await startDartDriver(() => {})
  onTestFinished(driver.kill)
  await driver.run({
    do: 'open',
    file,
    uid: 'ola',
    api: urlOf(ports.api),
    entry: urlOf(ports.entry)
  })
  await driver.run({ do: 'online' })
  await driver.stop()
  const logic = cluster.logicClient()
  await pMap(Array(2_500).keys(), i => logic.append({ uid: 'ned', to: 'ola', body: `${i}` }), {
    concurrency: 200
  })
  await new SettingsOperator(cluster.cluster.control).set({
    'permissions.default': 'all',
    'permissions.namespaces': [{ prefix: 'order-', allow: ['presence'] }]
  })
  await logic.group('order-1').create({ members: ['cat', 'dan'] })
  await logic.append({ uid: 'ned', to: 'pia', body: 'root' })
  await pMap(Array(119).keys(), i =>
    logic.append({ uid: 'ned', to: 'pia', body: { text: `${i}`, thread: 1 } })
  )
  const env = {
    ...addresses(),
    BACKLOG_FILE: file,
    PUSH_URL: endpoint,
    P256DH: keys.p256dh,
    AUTH: keys.auth
  }
  expect(await dart(['test/cluster_test.dart'], env)).toMatch(/^(ok .*\n){8}$/)
})

/** A proxy that counts the requests and the bytes of both directions. */
async function meter(port: number, counted: { requests: string[]; bytes: number }) {
  const proxy = await listen(client => {
    const server = connect(port, '127.0.0.1').on('error', () => client.destroy())
    client
      .once('close', () => server.destroy())
      .pipe(server)
      .pipe(client)
    for (const side of [client, server]) side.on('data', ({ length }) => (counted.bytes += length))
    client.on('data', data => counted.requests.push(...(`${data}`.match(/^POST \S+/gm) ?? [])))
  })
  onTestFinished(proxy.close)
  return urlOf(proxy.port)
}

it('shows 500 conversations after three requests, and starts again with less than 5 KB', async () => {
  const logic = cluster.logicClient()
  const write = async (i: number): Promise<void> => {
    await cluster.cluster.control.api.updateProfile({ uid: `peer-${i}`, name: `Peer ${i}` })
    await logic.append({ uid: `peer-${i}`, to: 'busy', body: `message ${i}` })
  }
  await pMap(Array(500).keys(), write, { concurrency: 32 })
  const counted = { requests: [] as string[], bytes: 0 }
  const [entry, api] = [await meter(ports.entry, counted), await meter(ports.api, counted)]
  const start = async (isDayLater: boolean) => {
    Object.assign(counted, { requests: [], bytes: 0 })
    const driver = await startDartDriver(() => {})
    onTestFinished(driver.kill)
    const file = join(cluster.directory, 'busy.db')
    await driver.run({ do: 'open', file, api, entry, uid: 'busy', isDayLater })
    await driver.run({ do: 'list', count: 500 })
    return driver
  }
  const first = await start(false)
  const needed = ['POST /v1/login', 'POST /v1/sync', 'POST /v1/list-conversations']
  expect(counted.requests.slice(0, 3)).toEqual(needed)
  await first.run({ do: 'profiles', count: 501 })
  expect(counted.requests.filter(one => one === needed[2])).toHaveLength(1)
  await first.stop()

  const later = await start(true)
  await later.run({ do: 'online' })
  await later.stop()
  expect(counted.requests.slice(0, 3)).toEqual(['POST /v1/token', ...needed.slice(1)])
  expect(counted.bytes).toBeLessThan(5_000)
})

it('the messenger of the example is one executable, which works without a network', async () => {
  const program = await compileDart('exe', 'example/ringset_example.dart')
  const run = async (env: object, steps: readonly (readonly [string, string])[]) => {
    const child = spawn(program, [join(cluster.directory, 'ivy.db')], { env: { ...env } })
    onTestFinished(() => void child.kill('SIGKILL'))
    let output = ''
    child.stdout.on('data', data => (output += data))
    for (const [line, answer] of steps) {
      child.stdin.write(`${line}\n`)
      await expect.poll(() => output).toContain(answer)
    }
    child.stdin.end()
    expect(await once(child, 'close')).toEqual([0, null])
  }
  const front = await startFront(ports)
  const env = { RINGSET_URL: front.url, RINGSET_API: `${front.url}/api` }
  await run(env, [
    ['/login ivy', '[online]'],
    ['/to joe\nHello', '1 ivy: Hello']
  ])
  front.state = 'down'
  await run(env, [
    ['/to joe', '1 ivy: Hello'],
    ['From the train', 'sending: From the train']
  ])
  front.state = 'up'
  await run(env, [['/to joe', '2 ivy: From the train']])
})
