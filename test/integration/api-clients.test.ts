/* One table of cases for the clients of the server API in TypeScript and Python, through nginx. */

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import { type AddressInfo, connect, createServer as createTcp, type Socket } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { isRetryId, type RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { createApiClient } from '@ringset/sdk/backend'
import pMap from 'p-map'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { certificateFiles } from '../support/certificates.ts'
import { CommandLine } from '../support/command-line.ts'
import { TcpServer } from '../support/company-servers.ts'
import { startOneNode } from '../support/one-node.ts'
import { DeployedNginx } from '../support/perimeter/deployed-nginx.ts'
import { programPath } from '../support/programs.ts'
import { pythonEnv } from '../support/python.ts'
import { builtProgram } from '../support/test-cluster.ts'
import { root } from '../tidy/files.ts'

const { certificate, key: keyFile } = certificateFiles('first')
const job = {
  urls: [] as string[],
  key: 'rsk_1',
  caFile: certificate as string | undefined,
  method: 'send-message',
  request: {} as object,
  // A client that retries a lasting error outlives its test.
  timeoutMs: 3_600_000,
  calls: 1,
  atOnce: 1
}
type Job = typeof job
type Ending = { code: string; outcome?: string; text?: string; remedy?: string }

const endingOf = ({ code, outcome, message: text, remedy }: RingsetError): Ending => ({
  code,
  outcome,
  text,
  remedy
})

async function inTypeScript({ urls, key, caFile, method, request, ...rest }: Job) {
  const name = method.replace(/-(.)/g, (_, first) => first.toUpperCase()) as 'getKey'
  try {
    const api = createApiClient({ urls, key, ca: caFile && readFileSync(caFile, 'utf8') })
    const call = (): Promise<Ending> =>
      api[name](request as never, { timeoutMs: rest.timeoutMs }).then(
        () => ({ code: 'ok' }),
        endingOf
      )
    return await pMap(Array(rest.calls).fill(0), call, { concurrency: rest.atOnce })
  } catch (error) {
    return [endingOf(error as RingsetError)]
  }
}

async function inPython(given: Job): Promise<Ending[]> {
  const words = [join(root, 'test/integration/python/api_driver.py'), JSON.stringify(given)]
  const running = promisify(execFile)(programPath('Python'), words, { env: pythonEnv })
  onTestFinished(() => void running.child.kill())
  return JSON.parse((await running).stdout)
}

type Reply = (response: ServerResponse) => void
const json =
  (status: number, body: object, headers = {}): Reply =>
  response =>
    response.writeHead(status, headers).end(JSON.stringify(body))
const problem = (status: number, code: string, outcome: string, retryAfterMs?: number): Reply => {
  const retry = retryAfterMs !== undefined
  const texts = { type: `urn:ringset:error:${code}`, detail: 'why', remedy: 'how' }
  return json(status, { ...texts, status, code, outcome, retry, retryAfterMs })
}
const done = json(200, { msgid: 7 })
const reset: Reply = response => response.destroy()
const silence: Reply = () => {}
const refusal = problem(403, 'NOT_MEMBER', 'not-done')
const busy = problem(503, 'OVERLOADED', 'not-done', 1)

/** Each case gives the replies of this server, which stands behind nginx. */
let replies: Reply[] = []
let seenKeys: string[] = []
const upstream = createServer((request, response) => {
  seenKeys.push(`${request.headers['idempotency-key']}`)
  request.resume().on('end', () => replies.shift()?.(response))
})
const notHttp = createTcp(socket =>
  socket.on('error', () => {}).once('data', () => socket.end('SSH-2.0-x\r\n'))
)
const portOf = (server: { address(): unknown }): number => (server.address() as AddressInfo).port

class Nginx extends TcpServer {
  get address(): string {
    return `127.0.0.1:${this.port}`
  }

  protected spawn(): ChildProcess {
    const folders = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi']
    const text = `daemon off; master_process off; pid nginx.pid; events {}
      http {
        access_log off; ${folders.map(name => `${name}_temp_path ${name};`).join(' ')}
        server {
          listen ${this.address} ssl http2;
          ssl_certificate ${certificate}; ssl_certificate_key ${keyFile};
          client_max_body_size 10k;
          location /api/ { proxy_pass http://127.0.0.1:${portOf(upstream)}/; }
          location /down/ { proxy_pass http://127.0.0.1:1/; }
          location /moved/ { return 308 https://ann:secret@${this.address}/api/?secret; }
          location /page/ { return 200 '<!doctype html>'; }
          location / { return 404; }
        }
      }`
    const words = ['-e', 'stderr', '-p', this.directory, '-c', this.file('nginx.conf', text)]
    return spawn(programPath('nginx'), words, { stdio: 'ignore' })
  }
}

const nginx = new Nginx()
beforeAll(async () => {
  await Promise.all([upstream, notHttp].map(one => once(one.listen(0, '127.0.0.1'), 'listening')))
  await nginx.start()
})
afterAll(async () => {
  upstream.close().closeAllConnections()
  notHttp.close()
  await nginx.close()
})

const api = 'https://NGINX/api'
const closed = 'http://127.0.0.1:1'
const ok = { code: 'ok' }
const failed = (code: string, outcome: string, text = /./, remedy = /./): Ending => ({
  code,
  outcome,
  text: expect.stringMatching(text),
  remedy: expect.stringMatching(remedy)
})
const notDone = (text: RegExp, remedy?: RegExp) => failed('UNREACHABLE', 'not-done', text, remedy)

/** The name, the call, the replies that it must use up, and how each of its calls ends. */
const cases: [string, Partial<Job>, Reply[], ...Ending[]][] = [
  [
    'a reset, and then a timeout in the cluster',
    {},
    [reset, problem(503, 'TIMEOUT', 'unknown', 1), done],
    ok
  ],
  ['a refusal', {}, [refusal], failed('NOT_MEMBER', 'not-done', /why/, /^how$/)],
  ['a refusal after a lost attempt', {}, [reset, refusal], failed('NOT_MEMBER', 'unknown')],
  [
    'a code of a later release',
    {},
    [problem(409, 'NEW', 'not-done')],
    failed('INTERNAL', 'not-done')
  ],
  [
    'a wait beyond the timeout',
    {},
    [problem(429, 'RATE_LIMITED', 'not-done', 9e6)],
    failed('RATE_LIMITED', 'not-done')
  ],
  [
    'a lost request to a handler',
    { method: 'request' },
    [busy, reset],
    failed('UNREACHABLE', 'unknown')
  ],
  ['no answer', { timeoutMs: 3_000 }, [silence], failed('TIMEOUT', 'unknown')],
  ['a closed port', { urls: [closed], timeoutMs: 300 }, [], notDone(/refused/i)],

  [
    "a proxy's JSON",
    {},
    [json(429, { code: 'Throttled' }), json(503, { code: 'INTERNAL' }), done],
    ok
  ],
  [
    "a proxy's JSON with a code of ringset",
    {},
    [json(403, { code: 'FORBIDDEN' })],
    notDone(/403/, /URL/)
  ],
  [
    "a proxy's long Retry-After",
    {},
    [json(429, {}, { 'retry-after': '9000' })],
    failed('RATE_LIMITED', 'not-done')
  ],
  [
    "a proxy's Retry-After with a date",
    {},
    [json(503, {}, { 'retry-after': 'Fri, 01 Jan 2100 00:00:00 GMT' })],
    failed('UNREACHABLE', 'unknown')
  ],
  [
    "a proxy's size limit",
    { request: { text: 'x'.repeat(50_000) } },
    [],
    failed('REQUEST_TOO_LARGE', 'not-done')
  ],

  ['an untrusted certificate', { caFile: undefined }, [], notDone(/self.signed/, /private CA/)],
  ['another CA', { caFile: certificateFiles('second').certificate }, [], notDone(/self.signed/)],
  ['https to a plain port', { urls: ['https://UPSTREAM'] }, [], notDone(/cannot connect/, /http:/)],
  ['http to a TLS port', { urls: ['http://NGINX/api'] }, [], notDone(/400/, /URL/)],
  [
    'a redirect',
    { urls: ['https://NGINX/moved'] },
    [],
    notDone(/redirect to https:[\d/.:]+api\/,/)
  ],
  ['a wrong path', { urls: ['https://NGINX/none'] }, [], notDone(/404/, /URL/)],
  [
    'a web page',
    { urls: ['https://NGINX/page'] },
    [],
    failed('UNREACHABLE', 'unknown', /200/, /URL/)
  ],
  [
    'another protocol',
    { urls: ['http://OTHER'] },
    [],
    failed('UNREACHABLE', 'unknown', /./, /URL/)
  ],
  ...[
    'https://ann:secret@NGINX/api',
    'ann:secret@NGINX',
    `${api}?secret`,
    'http://secret:port'
  ].map((url): (typeof cases)[number] => [
    url,
    { urls: [url] },
    [],
    failed('INVALID_ARGUMENT', 'not-done')
  ]),

  ['a second URL after a closed port', { urls: [closed, api], method: 'request' }, [done], ok],
  ['a second URL after a dead server', { urls: ['https://NGINX/down', api] }, [done], ok],
  ['a second URL after a wrong one', { urls: ['https://NGINX/none', `${api}/`] }, [busy, done], ok],
  ['only wrong URLs', { urls: ['https://UPSTREAM', 'https://NGINX/none'] }, [], notDone(/404/)],
  [
    'later calls avoid a server that has failed',
    { urls: ['https://NGINX/down', api], method: 'request', calls: 3 },
    [done, done],
    failed('UNREACHABLE', 'unknown'),
    ok,
    ok
  ]
]

describe.each([
  ['TypeScript', inTypeScript],
  ['Python', inPython]
])('%s', (_, run) => {
  it.each(cases)('%s', async (_, { urls = [api], ...given }, scripted, ...endings) => {
    replies = [...scripted]
    seenKeys = []
    const real = urls.map(url =>
      url
        .replace('NGINX', nginx.address)
        .replace('UPSTREAM', `127.0.0.1:${portOf(upstream)}`)
        .replace('OTHER', `127.0.0.1:${portOf(notHttp)}`)
    )
    const ended = await run({ ...job, ...given, urls: real })
    expect(ended).toEqual(endings)
    expect(JSON.stringify(ended)).not.toContain('secret')
    expect(seenKeys).toHaveLength(scripted.length)
    expect(seenKeys.filter(key => !isRetryId(key))).toEqual([])
    // All attempts of a call have one id, and each call has its own.
    expect(new Set(seenKeys).size).toBe(Math.min(scripted.length, given.calls ?? 1))
  })

  it('loses one call when its open connections go silent', async () => {
    const sockets: Socket[] = []
    const path = createTcp(client => {
      const server = connect(Number(nginx.address.split(':')[1]), '127.0.0.1')
      for (const socket of [client, server]) sockets.push(socket.on('error', () => {}))
      client.pipe(server).pipe(client)
    })
    await once(path.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => {
      path.close()
      for (const socket of sockets) socket.destroy()
    })
    const goSilent: Reply = () => {
      for (const socket of sockets) socket.unpipe().pause()
    }
    replies = [done, goSilent, done, done]
    const urls = [`https://127.0.0.1:${portOf(path)}/api`]
    const ended = await run({ ...job, urls, calls: 4, timeoutMs: 3_000 })
    expect(ended.map(({ code }) => code)).toEqual(['ok', 'TIMEOUT', 'ok', 'ok'])
  })
})

describe('through the generated nginx', () => {
  let real: Job
  const cleanUps: (() => Promise<void>)[] = []
  beforeAll(async () => {
    const node = await startOneNode(undefined, { tls: { useNodeCertificate: true } })
    const { directory } = node.test
    cleanUps.push(() => node.test.close())
    const ports = { https: (await freePorts(1))[0]!, api: node.ports.api }
    const { trustFile } = dataFolder(directory)
    const options = { program: builtProgram, ports, trustFile, requestsPerSecond: 100_000 }
    const proxy = await new DeployedNginx(options).start()
    cleanUps.push(() => proxy.close())
    const cli = new CommandLine(directory, directory)
    const { key } = await cli.json<{ key: string }>('app', 'key', 'create', 'a', '--scope', 'all')
    real = { ...job, key, urls: [`https://127.0.0.1:${ports.https}/api`] }
  })
  afterAll(() => Promise.all(cleanUps.map(cleanUp => cleanUp())))

  // nginx ends a connection after 1,000 requests. A request to a handler shows each lost attempt,
  // because it is not repeated.
  it.each([
    ['TypeScript', inTypeScript, 2_200],
    ['Python', inPython, 100]
  ])('every call of %s gets its answer', async (_, run, calls) => {
    const ended = await run({
      ...real,
      method: 'request',
      request: { wrong: 1 },
      calls,
      atOnce: 32
    })
    const remedy = /`\/openapi.json` for the server API/
    expect(ended).toEqual(Array(calls).fill(failed('BAD_REQUEST', 'not-done', /wrong/, remedy)))
  })

  it.each([inTypeScript, inPython])('the remedy for a duplicate bot is about bots', async run => {
    const request = { uid: `${run.name.toLowerCase()}.bot` }
    expect(await run({ ...real, method: 'create-bot', request, calls: 2 })).toEqual([
      ok,
      failed('ACCOUNT_EXISTS', 'not-done', /already exists/, /existing bot/)
    ])
  })
})
