import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import {
  appendFileSync,
  chmodSync,
  chownSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { jetstream, jetstreamManager, type StreamAPI } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { freePorts } from '@ringset/operations/launch'
import type { PublicEvent } from '@ringset/services/foundation'
import pg from 'pg'
import { Webhook } from 'standardwebhooks'
import { certificateFiles } from './certificates.ts'
import { eventually } from './eventually.ts'
import { programPath } from './programs.ts'

const startMs = 60_000
/** Takes the locks in the order of the nodes, so that there is no deadlock. */
const exclusively =
  "SELECT pg_advisory_xact_lock(hashtext('ringset ringset')); LOCK ringset.cluster;"

/** An external server that receives events, with a port and a folder that outlive its process. */
export abstract class ServerProcess {
  protected readonly directory = mkdtempSync(join(tmpdir(), 'ringset-receiver-'))
  protected port = 0
  #child: ChildProcess | undefined

  protected abstract spawn(): ChildProcess
  protected abstract probe(): Promise<unknown>

  async start(): Promise<this> {
    this.port ||= (await freePorts(1))[0]!
    await eventually(`${this.constructor.name} has started`, startMs, async () => {
      // After a kill, PostgreSQL exits while a process of its previous run exists.
      if (this.#child === undefined || this.#child.exitCode !== null) this.#child = this.spawn()
      return this.probe().then(
        () => true,
        () => undefined
      )
    })
    return this
  }

  /** @param signal PostgreSQL stops all its processes on SIGQUIT, without writing anything. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#child
    this.#child = undefined
    if (child?.exitCode === null && child.kill(signal)) await once(child, 'exit')
  }

  async close(): Promise<void> {
    await this.kill()
    rmSync(this.directory, { recursive: true, force: true })
  }
}

/** Debian's `postgresql`. It refuses to run as root. */
export class Postgres extends ServerProcess {
  readonly #programs = dirname(realpathSync(programPath('PostgreSQL')))
  readonly #user = process.getuid!() === 0 ? { uid: 65_534, gid: 65_534 } : undefined

  constructor() {
    super()
    if (this.#user) chownSync(this.directory, this.#user.uid, this.#user.gid)
    chmodSync(this.directory, 0o700)
    const options = ['-U', 'ringset', '-A', 'trust', '-E', 'UTF8', '--locale=C.UTF-8', '-N']
    const as = { ...this.#user, cwd: this.directory }
    execFileSync(`${this.#programs}/initdb`, ['-D', this.directory, ...options], as)
  }

  get url(): string {
    return `postgresql://ringset@127.0.0.1:${this.port}/postgres`
  }

  async query<Row extends pg.QueryResultRow>(statement: string, values?: unknown[]) {
    const client = new pg.Client(this.url).on('error', () => {})
    try {
      await client.connect()
      return (await client.query<Row>(statement, values)).rows
    } finally {
      await client.end()
    }
  }

  /** Makes the next start offer TLS, with a self-signed certificate for loopback. */
  offerTls(): void {
    const { certificate, key } = certificateFiles('first')
    for (const [from, name] of [
      [certificate, 'server.crt'],
      [key, 'server.key']
    ] as const) {
      writeFileSync(join(this.directory, name), readFileSync(from), { mode: 0o600 })
      if (this.#user) chownSync(join(this.directory, name), this.#user.uid, this.#user.gid)
    }
    appendFileSync(join(this.directory, 'postgresql.conf'), 'ssl = on\n')
  }

  /** Runs a query with `psql`, and returns its output. */
  psql(url: string, query: string): string {
    const words = ['--tuples-only', '--no-align', `--command=${query}`, url]
    return `${execFileSync(`${this.#programs}/psql`, words, { stdio: 'pipe' })}`.trim()
  }

  /** The archive as SQL. */
  dumpArchive(): Buffer {
    return execFileSync(`${this.#programs}/pg_dump`, ['--schema=ringset', this.url], {
      maxBuffer: 2 ** 28
    })
  }

  /** Runs a script in one transaction. */
  load(input: string): void {
    const options = ['--quiet', '--set=ON_ERROR_STOP=1', '--single-transaction', '--file=-']
    execFileSync(`${this.#programs}/psql`, [...options, this.url], { input, stdio: 'pipe' })
  }

  /** Copies the archive, and returns a function that restores the copy. */
  copyArchive(): () => void {
    const dump = this.dumpArchive()
    return () => this.load(`${exclusively} DROP SCHEMA ringset CASCADE; ${dump}`)
  }

  async emptyArchive(): Promise<void> {
    await this.query(`${exclusively} DROP SCHEMA ringset CASCADE`)
  }

  override kill(): Promise<void> {
    return super.kill('SIGQUIT')
  }

  protected spawn(): ChildProcess {
    const options = ['-D', this.directory, '-p', `${this.port}`, '-h', '127.0.0.1', '-k', '']
    const as = { ...this.#user, cwd: this.directory, stdio: 'ignore' } as const
    return spawn(`${this.#programs}/postgres`, options, as)
  }

  protected probe(): Promise<unknown> {
    return this.query('SELECT 1')
  }
}

/** Debian's `pgbouncer`, which gives each transaction a different session. */
export class PgBouncer extends ServerProcess {
  readonly #serverPort: string

  constructor({ url }: Postgres) {
    super()
    this.#serverPort = new URL(url).port
    chmodSync(this.directory, 0o755)
  }

  get url(): string {
    return `postgresql://ringset@127.0.0.1:${this.port}/postgres`
  }

  protected spawn(): ChildProcess {
    const file = join(this.directory, 'pgbouncer.ini')
    const lines = [
      '[databases]',
      `postgres = host=127.0.0.1 port=${this.#serverPort} user=ringset`,
      '[pgbouncer]',
      'listen_addr = 127.0.0.1',
      `listen_port = ${this.port}`,
      'unix_socket_dir =',
      'auth_type = any',
      'pool_mode = transaction',
      'server_round_robin = 1',
      'server_login_retry = 1'
    ]
    writeFileSync(file, `${lines.join('\n')}\n`)
    const user = process.getuid!() === 0 ? ['-u', 'nobody'] : []
    return spawn(programPath('PgBouncer'), [...user, file], { stdio: 'ignore' })
  }

  protected probe(): Promise<unknown> {
    const client = new pg.Client(this.url).on('error', () => {})
    return client.connect().finally(() => client.end())
  }
}

/** Debian's `nats-server`. Clients may not publish to `denied.user.>`. */
export class Nats extends ServerProcess {
  get url(): string {
    return `nats://127.0.0.1:${this.port}`
  }

  async withStreams(work: (streams: StreamAPI) => Promise<unknown>): Promise<void> {
    const connection = await connect({ servers: this.url })
    await work((await jetstreamManager(connection)).streams).finally(() => connection.close())
  }

  /** The content of the stream, in its order. */
  async events(): Promise<PublicEvent[]> {
    const connection = await connect({ servers: this.url })
    try {
      const { state } = await (await jetstreamManager(connection)).streams.info('RINGSET')
      const events: PublicEvent[] = []
      if (state.messages === 0) return events
      const consumer = await jetstream(connection).consumers.get('RINGSET')
      for await (const message of await consumer.consume({ max_messages: 1_000 })) {
        if (events.push(message.json()) === state.messages) break
      }
      return events
    } finally {
      await connection.close()
    }
  }

  protected spawn(): ChildProcess {
    const options = ['-js', '-sd', this.directory, '-a', '127.0.0.1', '-p', `${this.port}`]
    const file = join(this.directory, 'nats.conf')
    const user = '{ user: app, password: app, permissions: { publish: { deny: "denied.user.>" } } }'
    writeFileSync(file, `no_auth_user: app\nauthorization { users: [${user}] }\n`)
    return spawn(programPath('NATS'), [...options, '-c', file], { stdio: 'ignore' })
  }

  protected async probe(): Promise<unknown> {
    return (await connect({ servers: this.url })).close()
  }
}

/** Receives webhooks, and verifies them with the reference library. */
export class WebhookReceiver {
  /** All events that were accepted, with duplicates. */
  readonly events: PublicEvent[] = []
  /** The size of each accepted request with events. */
  readonly requests: { readonly events: number; readonly bytes: number }[] = []
  readonly #directory = mkdtempSync(join(tmpdir(), 'ringset-receiver-'))
  readonly secretFile = join(this.#directory, 'secret')
  /** The secret that it accepts. */
  secret: string
  /** The response to requests with a valid signature. */
  status = 204
  /** A larger body gets status 413. */
  limitBytes = 100 * 1024
  readonly #server: Server
  #port = 0

  constructor() {
    const secrets = [1, 2].map(() => `whsec_${randomBytes(32).toString('base64')}`)
    writeFileSync(this.secretFile, `${secrets.join('\n')}\n`)
    this.secret = secrets[1]!
    this.#server = createServer(async (request, response) => {
      try {
        const body = await text(request)
        const batch = new Webhook(this.secret).verify(
          body,
          request.headers as Record<string, string>
        )
        const { data } = batch as { data: PublicEvent[] }
        const status = Buffer.byteLength(body) > this.limitBytes ? 413 : this.status
        if (status < 300 && data.length > 0) {
          this.events.push(...data)
          this.requests.push({ events: data.length, bytes: Buffer.byteLength(body) })
        }
        response.writeHead(status).end()
      } catch {
        response.writeHead(401).end()
      }
    })
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}/events`
  }

  async start(): Promise<this> {
    this.#port ||= (await freePorts(1))[0]!
    await once(this.#server.listen(this.#port, '127.0.0.1'), 'listening')
    return this
  }

  /** Closes the port, and aborts the requests in progress. */
  async kill(): Promise<void> {
    const closed = new Promise(resolve => this.#server.close(resolve))
    this.#server.closeAllConnections()
    await closed
  }

  async close(): Promise<void> {
    await this.kill()
    rmSync(this.#directory, { recursive: true, force: true })
  }
}

/** One receiver of each kind, and the sinks for them. */
export async function startReceivers() {
  const [webhook, nats, postgres] = await Promise.all([
    new WebhookReceiver().start(),
    new Nats().start(),
    new Postgres().start()
  ])
  const sinks = [
    { id: 'hook', type: 'webhook' as const, url: webhook.url, secretFile: webhook.secretFile },
    { id: 'queue', type: 'nats' as const, url: nats.url },
    { id: 'archive', type: 'postgres' as const, url: postgres.url }
  ]
  const close = () => Promise.all([webhook.close(), nats.close(), postgres.close()])
  return { webhook, nats, postgres, sinks, close }
}

/** The first delivery of each event. */
export function withoutDuplicates(events: readonly PublicEvent[]): PublicEvent[] {
  const seen = new Set<string>()
  return events.filter(({ id }) => !seen.has(id) && seen.add(id))
}
