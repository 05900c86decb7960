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
import { freePorts } from '@ringset/operations/launch'
import pMap from 'p-map'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { HandlerError } from '../../src/sdk/backend/backend.ts'
import { CommandLine } from '../support/command-line.ts'
import { compileDart, dart, startDartDriver } from '../support/dart.ts'
import { programPath } from '../support/programs.ts'
import { allowLoopback, PushEndpoint } from '../support/push-endpoint.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { blocks, readText } from '../tidy/files.ts'
import { listen } from './conformance/stage.ts'

let cluster: TestCluster
let ports: { entry: number; api: number }
const urlOf = (port: number): string => `http://127.0.0.1:${port}`
const addresses = () => ({ RINGSET_URL: urlOf(ports.entry), RINGSET_API: urlOf(ports.api) })

beforeAll(async () => {
  const [entry = 0, api = 0, peerPort = 0, controlPort = 0, wsPort = 0] = await freePorts(5)
  ports = { entry, api }
  cluster = await TestCluster.start({
    cluster: { name: 'dart', slotCount: 64 },
    ...allowLoopback,
    sets: [{ id: 's1' }],
    nodes: [
      {
        id: 'n1',
        peerPort,
        controlPort,
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'logic', id: 'l1', set: 's1' },
          { role: 'transfer', id: 't1', set: 's1', wsPort },
          { role: 'entry', id: 'e1', httpPort: entry },
          { role: 'api', id: 'api1', httpPort: api }
        ]
      }
    ]
  })
})
afterAll(() => cluster?.close())

/** The options of `dart analyze`. The SDK of conda-forge lacks the file `version`. */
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
  expect(await dart(['test/store_test.dart'])).toMatch(/^(ok .*\n){11}$/)
})

it('passes its tests against a cluster', async () => {
  const push = await PushEndpoint.start()
  const cli = new CommandLine(cluster.directory, cluster.directory)
  onTestFinished(() => push.close())
  const { key } = await cli.json<{ key: string }>('key', 'create', 'echo', '--scope', 'handlers')
  const echo = async ({ data }: { data: unknown }) => {
    if (data === 'refuse') throw new HandlerError('NO', 'It is refused.')
    return data as never
  }
  await cluster.logicClient().serve({ echo }, { key })
  const { endpoint, keys } = push.subscription('gus')
  const env = { ...addresses(), PUSH_URL: endpoint, P256DH: keys.p256dh, AUTH: keys.auth }
  expect(await dart(['test/cluster_test.dart'], env)).toMatch(/^(ok .*\n){5}$/)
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
  await run(addresses(), [
    ['/login ivy', '[online]'],
    ['/to joe\nHello', '1 ivy: Hello']
  ])
  await run({ RINGSET_URL: urlOf(1), RINGSET_API: urlOf(1) }, [
    ['/to joe', '1 ivy: Hello'],
    ['From the train', 'sending: From the train']
  ])
  await run(addresses(), [['/to joe', '2 ivy: From the train']])
})
