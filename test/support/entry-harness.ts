import { type LogFacts, noMetrics, silentLog } from '@ringset/base'
import { entry } from '@ringset/control/config'
import { type Certificate, createToken } from '@ringset/net'
import type { HttpLimits } from '@ringset/net/server'
import type { TableView } from '@ringset/routing-table'
import { Accounts, accountService } from '@ringset/services/accounts'
import { ChoiceRules, startEntryServer } from '@ringset/services/entry'
import { Budgets } from '@ringset/services/foundation'
import type { EntryContext, EntryService } from '@ringset/services/routes'
import type { z } from 'zod'
import type { EntryServer } from '../../src/services/entry/entry-server.ts'
import { imTable } from './fake-im-table.ts'
import { MemoryRecords } from './memory-records.ts'

export interface Answer {
  readonly status: number
  readonly headers: Headers
  // biome-ignore lint/suspicious/noExplicitAny: the tests compare the content.
  readonly body: any
}

/** Entry points on free ports, by default with a table of two sets, and frozen clocks. */
export class EntryHarness {
  readonly secret: Buffer<ArrayBuffer>
  readonly tokenKeys: Buffer[]
  wallMs = 1_700_000_000_000
  nowMs = 0
  /** The next entry point's port. Defaults to a free one. */
  port = 0
  services: readonly EntryService[] = []
  callMethod: EntryContext['callMethod'] = async (call, name, request) => ({
    answer: { call, name, request }
  })
  limits: HttpLimits = {
    connections: 100,
    connectionsPerAddress: 10,
    connectionsPerSecondPerAddress: 10_000,
    exemptNetworks: ['127.0.0.1']
  }
  notBeforeMs = (_uid: string): Promise<number> => Promise.resolve(0)
  readonly guests = new Set<string>()
  readonly store = new MemoryRecords(() => this.wallMs)
  readonly accounts = new Accounts(
    this.store.records,
    () => this.wallMs,
    () => this.#table
  )
  readonly logged: LogFacts[] = []
  readonly gauges = new Map<string, number>()
  readonly #ended = new Map<string, number[]>()
  readonly #table: TableView
  readonly #servers: EntryServer[] = []
  readonly #record = (event: string, facts: LogFacts = {}) => this.logged.push({ event, ...facts })

  constructor(secret: Uint8Array = Buffer.alloc(32, 7), table = imTable(1)) {
    this.secret = Buffer.from(secret)
    this.tokenKeys = [this.secret]
    this.#table = table
  }

  /** @returns the web address. */
  async start(
    settings: z.input<typeof entry>,
    pageDirectory = '/nonexistent',
    certificate?: Certificate,
    origins: readonly string[] = []
  ): Promise<string> {
    const parsed = entry.parse(settings)
    const clock = { nowMs: () => this.nowMs, wallMs: () => this.wallMs }
    const tokenKeys = { value: this.tokenKeys, onChange: () => {} }
    const log = { ...silentLog, info: this.#record, warn: this.#record, error: this.#record }
    const server = await startEntryServer({
      callMethod: this.callMethod,
      at: { host: '127.0.0.1', port: this.port },
      certificate,
      pages: { origins, loopback: parsed.signIn === 'demo', entryPoints: [] },
      version: '1',
      budgets: new Budgets({ readBytesPerSecondPerUser: 0, sendBytesPerSecondPerUser: 0 }, clock),
      limits: this.limits,
      pageDirectory,
      cluster: 'test',
      settings: parsed,
      records: this.store.records,
      rules: new ChoiceRules({ entry: parsed, nodes: [] }),
      loads: { of: () => undefined, refresh: () => Promise.resolve() },
      tokenKeys,
      ensureDemoGroup: () => Promise.resolve(),
      clock,
      log,
      metrics: { ...noMetrics, gauge: (name, value) => this.gauges.set(name, value) },
      services: [
        accountService({
          settings: parsed,
          cluster: 'test',
          clock,
          log,
          tokenKeys,
          currentUid: async userName => userName,
          hasLinkSource: async () => true,
          table: () => this.#table
        }),
        ...this.services
      ],
      guestScopes: { requireReadable: () => Promise.reject(new Error('there are no guests')) },
      accessOf: async uid => ({
        bannedSinceMs: 0,
        guest: this.guests.has(uid) ? 'active' : undefined,
        notBeforeMs: await this.notBeforeMs(uid),
        endedSignIns: this.#ended.get(uid),
        accountId: await this.accounts.get(uid).then(
          account => account?.id ?? '',
          () => undefined
        )
      }),
      endSignIns: async (uid, ids) => {
        this.#ended.set(uid, [...(this.#ended.get(uid) ?? []), ...ids])
      },
      table: () => this.#table
    })
    this.#servers.push(server)
    return `${certificate ? 'https' : 'http'}://127.0.0.1:${server.port}`
  }

  /** The header of a request of this user. */
  bearer(uid: string, origin?: string): { authorization: string } {
    const token = createToken(this.secret, uid, this.wallMs + 3_600_000, this.wallMs, origin)
    return { authorization: `Bearer ${token}` }
  }

  async close(): Promise<void> {
    await Promise.all(this.#servers.map(server => server.close()))
  }
}

/** @param body text is sent as it is. */
export async function post(
  url: string,
  body: unknown,
  headers: Record<string, string> = {}
): Promise<Answer> {
  const answer = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: typeof body === 'string' ? body : JSON.stringify(body)
  })
  return { status: answer.status, headers: answer.headers, body: await answer.json() }
}

export async function get(url: string, headers: Record<string, string> = {}): Promise<Answer> {
  const answer = await fetch(url, { headers })
  return { status: answer.status, headers: answer.headers, body: await answer.json() }
}
