/*
 * Makes each outside dependency refuse, and then hang, and compares `status`, `doctor`, the console
 * and the metrics with what users experience. The table must have a row for every fault.
 */

import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { within } from '@ringset/base/async'
import type { ClusterConfigInput } from '@ringset/control/config'
import type { Health } from '@ringset/control/health'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import type { CheckedFault } from '../../src/control/health/outcome-checks.ts'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'
import { Postgres } from '../support/receivers.ts'
import { becomesHealthy, findingOf, follow } from '../support/remedies.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-dependencies-'))
afterAll(() => rmSync(folder, { recursive: true }))
const timeout = 120_000
/** How long a user waits for a response. */
const patienceMs = 10_000

function fileWith(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o600 })
  return join(folder, name)
}
const secretFile = fileWith('secret', 'x'.repeat(40))

/** The port of a dependency. It forwards to `target` until it is broken. */
async function openPort(target?: number) {
  let state: 'forwards' | 'refuses' | 'hangs' = 'forwards'
  const sockets = new Set<Socket>()
  const server = createServer(socket => {
    sockets.add(socket.on('error', () => {}))
    if (state === 'hangs') return
    if (state === 'refuses' || target === undefined) return void socket.resetAndDestroy()
    const onward = connect(target, '127.0.0.1').on('error', () => socket.destroy())
    sockets.add(onward)
    socket.pipe(onward).pipe(socket)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const become = (next: typeof state): void => {
    state = next
    for (const socket of sockets) socket.destroy()
  }
  onTestFinished(() => {
    become('refuses')
    server.close()
  })
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, become }
}

/** Makes one request as a user. Resolves with `ok`, or with the code of its error. */
type Use = (n: number) => Promise<string>

interface Dependency {
  /** The code of the finding, and the words with which it names the dependency. */
  readonly finding: readonly [string, string]
  /** Starts a real server, if the test needs one before or after the fault. Returns its port. */
  server?(): Promise<number>
  settings(address: string): object
  prepare(node: OneNode, key: string, cli: CommandLine): Promise<Use>
}

const codeOf = (request: Promise<unknown>): Promise<string> =>
  request.then(
    () => 'ok',
    error => error.code
  )

async function connected({ test }: OneNode, uid: string) {
  const client = test.client(uid)
  await client.connect()
  return client
}

const dependencies: Record<Exclude<CheckedFault, 'cluster'>, Dependency> = {
  hook: {
    finding: ['HookFailing', 'the hook'],
    settings: address => ({
      hook: { url: `http://${address}`, secretFile: fileWith('hook', `whsec_${'A'.repeat(44)}`) }
    }),
    async prepare(node) {
      const users = await Promise.all([1, 2, 3, 4, 5].map(n => connected(node, `user-${n}`)))
      return n => codeOf(users[n - 1]!.send({ to: 'ann' }, 'hello'))
    }
  },
  'sign-in-service': {
    finding: ['SignInFailing', 'the sign-in service'],
    async server() {
      const service = createHttpServer((_, response) => response.end('{"uid":"vic"}'))
      await once(service.listen(0, '127.0.0.1'), 'listening')
      onTestFinished(() => void service.close())
      return (service.address() as AddressInfo).port
    },
    settings: address => ({
      entry: { signIn: 'webhook', webhook: { url: `http://${address}`, secretFile } }
    }),
    prepare: async node => async n =>
      (await node.post('entry', '', 'login', { user: `user-${n}`, password: 'secret' })).code
  },
  'file-store': {
    finding: ['FileStoreFailing', 'the file store'],
    settings: address => ({
      files: { s3: { url: `http://${address}/bucket`, credentialsFile: fileWith('s3', 'id\nkey') } }
    }),
    prepare: async (node, key) => async n => {
      const file = { from: 'ann', to: 'bob', name: `${n}.txt`, type: 'text/plain', sizeBytes: 1 }
      return (await node.post('api', key, 'create-upload', file)).code
    }
  },
  archive: {
    finding: ['ArchiveReadsFailing', 'the archive'],
    async server() {
      const postgres = await new Postgres().start()
      onTestFinished(() => postgres.close())
      return Number(new URL(postgres.url).port)
    },
    settings: address => ({
      events: {
        sinks: [
          { id: 'archive', type: 'postgres', url: `postgresql://ringset@${address}/postgres` }
        ]
      },
      retention: { graceMs: 0, maxAgeMs: 1_000 }
    }),
    async prepare(node) {
      const ann = await connected(node, 'ann')
      const { session, msgid } = await ann.send({ to: 'bob' }, 'old')
      await ann.send({ to: 'bob' }, 'new')
      // Pins work only on messages that are still on the routers.
      await expect
        .poll(() => codeOf(ann.unpin({ to: 'bob' }, msgid)), { timeout, interval: 500 })
        .toBe('MESSAGE_NOT_FOUND')
      return () => codeOf(ann.history(session, { from: msgid, limit: 1 }))
    }
  },
  'media-server': {
    finding: ['MediaServerFailing', 'a media server'],
    settings: address => ({
      calls: {
        mediaServers: [{ id: 'janus', url: `http://${address}/janus`, secretFile }],
        streamers: ['ann']
      }
    }),
    prepare: async node => async n => {
      const stream = { place: `room/stream-${n}`, leg: '0123456789ab', hasVideo: false }
      return (await node.post('entry', node.test.token('ann'), 'calls/start', stream)).code
    }
  },
  'sms-gateway': {
    finding: ['SmsGatewayFailing', 'the SMS gateway'],
    settings: address => ({ sms: { url: `http://${address}`, allowedPrefixes: ['+1'] } }),
    prepare: async (node, key) => async n =>
      (await node.post('api', key, 'send-sms', { to: `+1202555010${n}`, text: 'hello' })).code
  }
}

describe.each(Object.entries(dependencies))('%s', (fault, dependency) => {
  it.each(['refuses', 'hangs'] as const)('%s, and all views agree', { timeout }, async state => {
    const port = await openPort(await dependency.server?.())
    const settings: Partial<ClusterConfigInput> = dependency.settings(port.address)
    const [monitorPort] = await freePorts(1)
    const entry = { signIn: 'none' as const, viewers: ['vic'], ...settings.entry }
    const node = await startOneNode(undefined, { ...settings, entry }, { monitorPort })
    const cli = new CommandLine(folder, node.test.directory)
    onTestFinished(() => node.test.close())
    const { key } = await cli.json<{ key: string }>(
      'app',
      'key',
      'create',
      'k',
      '--scope',
      'all,sms:send'
    )
    const use = await dependency.prepare(node, key, cli)
    expect((await cli.status<Health>()).service.level).toBe('served')
    const { token } =
      entry.signIn === 'none'
        ? await node.test.cluster.control.api.issueToken({ uid: 'vic' })
        : (await node.post('entry', '', 'login', { user: 'vic', password: 'secret' })).body

    port.become(state)
    const outcomes = await Promise.all(
      [1, 2, 3, 4].map(n => within(patienceMs, use(n).catch(String)))
    )
    expect(outcomes).not.toContain('ok')

    const [code, name] = dependency.finding
    const text = expect.stringContaining(`failed because of ${name}`)
    const status = await cli.run('status', '--json')
    const { service, findings }: Health = JSON.parse(status.stdout)
    expect([status.code, service.level], `${outcomes}`).toEqual([5, 'impaired'])
    expect(findings).toContainEqual(expect.objectContaining({ code, text }))
    expect(await findingOf(cli, code)).toMatchObject({ text })

    const overview = await fetch(`http://127.0.0.1:${node.ports.entry}/console/api/overview`, {
      headers: { authorization: `Bearer ${token}`, 'x-ringset-console': '1' }
    })
    expect(await overview.json()).toMatchObject({
      verdict: { service: service.text, problems: expect.arrayContaining([text]) }
    })
    await eventually('the metrics have the finding', 15_000, async () => {
      const metrics = await (await fetch(`http://127.0.0.1:${monitorPort}/metrics`)).text()
      expect(metrics).toMatch(new RegExp(`^ringset_health_finding.*code="${code}"`, 'm'))
      expect(metrics).toMatch(new RegExp(`^ringset_recent_failed_requests.*"${fault}"`, 'm'))
      return true
    })

    if (code === 'HookFailing') await follow(cli, code)
    if (code === 'ArchiveReadsFailing')
      await expect(follow(cli, code)).rejects.toThrow('ARCHIVE_UNAVAILABLE')
    if (dependency.server) port.become('forwards')
    else if (code !== 'HookFailing') return
    await expect.poll(() => use(5), { timeout, interval: 500 }).toBe('ok')
    await becomesHealthy(cli)
  })
})
