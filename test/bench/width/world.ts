import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync } from 'node:fs'
import { Agent, request as httpRequest, type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { json } from 'node:stream/consumers'
import { promisify } from 'node:util'
import type { DescMethod } from '@bufbuild/protobuf'
import { Client, credentials, Metadata } from '@grpc/grpc-js'
import { Prng, silentLog } from '@ringset/base'
import { pause, waitUntil } from '@ringset/base/async'
import { type ApiCalls, apiCalls, decodePlain, encodePlain, grpcPathOf } from '@ringset/net/rpc'
import {
  freePorts,
  type RunningCluster,
  removeAtExit,
  startCluster
} from '@ringset/operations/launch'
import type * as Backend from '@ringset/sdk/backend'
import type * as Sdk from '@ringset/sdk/client'
import { parse } from 'yaml'
import { builtSdk } from '../../support/built-sdk.ts'
import { pythonConsole } from '../../support/python.ts'
import { Postgres } from '../../support/receivers.ts'

export interface WorldOptions {
  /** The `ringset.js` of a build. Its nodes, CLI, SDKs and configuration are used. */
  readonly program: string
  /** The number of messages in the team's history. The other shapes grow with it. */
  readonly size: number
  readonly seed: number
  /** How often a single call is repeated. */
  readonly calls: number
  /** The memory limit of the node, in MiB. */
  readonly memory?: number | undefined
  readonly hasArchive?: boolean
}

/** One build's `single.yaml` on free ports, with its default limits, and a client of each kind. */
export class World {
  readonly size: number
  readonly calls: number
  /** After this time, an operation or its preparation counts as failed. */
  readonly patienceMs: number
  readonly random: Prng
  readonly data = mkdtempSync(join(tmpdir(), 'ringset-width-'))
  readonly api: Readonly<Record<'HTTP' | 'gRPC', ApiCalls>> = {
    HTTP: apiCalls((method, request) => this.#post(method, request, this.#key)),
    gRPC: apiCalls((method, request) => this.#grpc(method, request))
  }
  cluster!: RunningCluster
  postgres: Postgres | undefined
  sdk!: typeof Sdk
  logic!: Backend.LogicClient
  /** The ports of the node, by their field in the configuration. The API's is `apiPort`. */
  readonly ports: Record<string, number> = {}
  readonly #options: WorldOptions
  readonly #checkout: string
  // It closes idle connections before the server does, which would reset a request.
  readonly #agent = new Agent({ keepAlive: true, timeout: 2_000 })
  readonly #made = new Map<unknown, Promise<unknown>>()
  readonly #removal = removeAtExit(this.data)
  readonly #cleanups = new AsyncDisposableStack()
  #key = ''
  #names = 0

  constructor(options: WorldOptions) {
    this.#options = options
    this.#checkout = resolve(options.program, '../../..')
    this.size = options.size
    this.patienceMs = 180_000 + options.size / 2
    this.calls = options.calls
    this.random = new Prng(options.seed)
  }

  async start(): Promise<void> {
    const { program, memory } = this.#options
    const config = parse(readFileSync(join(this.#checkout, 'cluster-configs/single.yaml'), 'utf8'))
    // Unlike the demo, this mode has the methods for accounts and guests.
    config.entry.signIn = 'accounts'
    config.cluster.tenantSeparator = '/'
    const free = await freePorts(12)
    for (const owner of [config.nodes[0], ...config.nodes[0].roles]) {
      for (const field of Object.keys(owner).filter(field => field.endsWith('Port'))) {
        owner[field] = free.pop()
        this.ports[owner.role === 'api' && field === 'httpPort' ? 'apiPort' : field] = owner[field]
      }
    }
    // The cache and the heap get the sizes that they have in a container with this much memory.
    if (memory) config.storage = { cacheBytes: memory * 2 ** 17 }
    if (this.#options.hasArchive) {
      this.postgres = await new Postgres().start()
      this.defer(() => this.postgres!.close())
      config.events = { sinks: [{ id: 'archive', type: 'postgres', url: this.postgres.url }] }
    }
    this.cluster = await startCluster({
      config,
      dataDirectory: this.data,
      isTemporary: true,
      program: memory ? [`--max-old-space-size=${memory >> 1}`, program] : [program],
      enter: () => (memory ? ['prlimit', `--data=${memory * 2 ** 20}`] : [])
    })
    this.defer(() => this.cluster.stopAll({ timeoutMs: 1_000 }).then(() => this.cluster.close()))
    this.sdk = builtSdk(this.#checkout, 'ringset/client')
    const { LogicClient } = builtSdk<typeof Backend>(this.#checkout, 'ringset')
    this.logic = new LogicClient({
      addresses: [`127.0.0.1:${this.ports.peerPort}`],
      credentialFile: join(this.data, 'credential'),
      deadlineMs: this.patienceMs
    })
    this.defer(() => this.logic.close())
    const words =
      'app key create width --scope all --scope accounts:roles --rate-limit 1000000 --json'.split(
        ' '
      )
    this.#key = JSON.parse(await this.cli(...words)).key
  }

  defer(cleanup: () => unknown): void {
    this.#cleanups.defer(async () => void (await cleanup()))
  }

  async close(): Promise<void> {
    this.#agent.destroy()
    await this.#cleanups.disposeAsync()
    this.#removal[Symbol.dispose]()
  }

  /** Makes something when it is first needed. */
  once<T>(make: (world: World) => Promise<T>, key: unknown = make): Promise<T> {
    if (!this.#made.has(key)) this.#made.set(key, make(this))
    return this.#made.get(key) as Promise<T>
  }

  /** A name for a user or a group that does not exist yet. */
  freshName(): string {
    return `n${++this.#names}`
  }

  /** Resolves with the output of a command. */
  async cli(...words: string[]): Promise<string> {
    const env = { ...process.env, RINGSET_DATA: this.data }
    const options = { env, maxBuffer: 2 ** 29, timeout: this.patienceMs }
    const command = [this.#options.program, ...words]
    return (await promisify(execFile)(process.execPath, command, options)).stdout
  }

  /** Connects a new device. The caller closes it. */
  async device(uid: string, settings: Sdk.ClientSettings = {}): Promise<Sdk.BasicClient> {
    const entry = `http://127.0.0.1:${this.ports.httpPort}`
    const { token } = await this.api.HTTP.issueToken({ uid })
    return this.sdk.connect({
      entry,
      uid,
      token,
      log: silentLog,
      store: false,
      startAt: 'newest',
      ...settings
    })
  }

  /** The HTTP API as a user. */
  async apiOf(uid: string): Promise<ApiCalls> {
    const { token } = await this.api.HTTP.issueToken({ uid })
    return apiCalls((method, request) => this.#post(method, request, token))
  }

  /** Evaluates an expression in a Python process whose client is `logic`. */
  async python<T>(expression: string): Promise<T> {
    const { evaluate } = await this.once(async () => {
      const addresses = [`127.0.0.1:${this.ports.peerPort}`]
      const folder = join(this.#checkout, 'src/sdk/python')
      const python = pythonConsole(join(this.data, 'credential'), addresses, { folder, flags: [] })
      this.defer(python.close)
      return python
    }, 'python')
    const result = await evaluate<T & { code?: string }>(expression)
    if (result?.code) throw new Error(result.code)
    return result
  }

  async until(look: () => unknown, intervalMs = 20): Promise<void> {
    if (!(await waitUntil(look, { intervalMs, timeoutMs: this.patienceMs })))
      throw new Error('timeout')
  }

  /** Retries as a well-behaved client does, so a rate limit shows as wall time. */
  async #post(method: DescMethod, body: object, bearer: string): Promise<unknown> {
    const path = `/v1/${method.localName.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`
    const headers = { authorization: `Bearer ${bearer}` }
    const options = { host: '127.0.0.1', port: this.ports.apiPort, agent: this.#agent, headers }
    for (;;) {
      const sent = httpRequest({ ...options, method: 'POST', path }).end(JSON.stringify(body))
      const [response] = (await once(sent, 'response')) as [IncomingMessage]
      const answer = (await json(response)) as { code: string; detail: string }
      if (response.statusCode === 200) return answer
      const waitMs = Number(response.headers['retry-after']) * 1_000
      if (!(waitMs <= 10_000)) throw new Error(`${answer.code}: ${answer.detail}`)
      await pause(waitMs)
    }
  }

  async #grpc(method: DescMethod, request: object): Promise<unknown> {
    const client = await this.once(async () => {
      const address = `127.0.0.1:${this.ports.grpcPort}`
      const made = new Client(address, credentials.createInsecure(), {
        'grpc.enable_http_proxy': 0
      })
      this.defer(() => made.close())
      return made
    }, 'gRPC')
    const headers = { authorization: `Bearer ${this.#key}` }
    return new Promise((done, fail) =>
      client.makeUnaryRequest(
        grpcPathOf(method),
        (plain: object) => encodePlain(method.input, plain),
        bytes => decodePlain(method.output, bytes),
        request,
        Metadata.fromHttp2Headers(headers),
        (error, answer) => (error ? fail(error) : done(answer))
      )
    )
  }
}
