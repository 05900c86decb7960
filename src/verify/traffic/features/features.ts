import { randomBytes } from 'node:crypto'
import { silentLog } from '@ringset/base'
import { p2pSession, parseSession } from '@ringset/protocol'
import type { TableView } from '@ringset/routing-table'
import { createClient } from '@ringset/sdk/client'
import {
  type BasicClient,
  type Credentials,
  type FileLimits,
  Files
} from '@ringset/sdk/internal/client'
import { gatewayAddresses } from '../addresses.ts'
import { Driver } from '../driver.ts'
import type { Ledger } from '../ledger.ts'
import type { OperationSample } from '../message-sample.ts'
import { usersOfEachSet } from '../user-names.ts'
import type { OnName } from '../workload-options.ts'
import { credentialsFor, proofOf, type SignInOptions } from './sign-ins.ts'

interface FeaturesOptions extends SignInOptions {
  readonly plan: Readonly<Record<`${'edits' | 'signIns' | 'files'}PerSecond`, number>>
  readonly table: TableView
  readonly ledger: Ledger
  readonly prefix: string
  readonly onName: OnName
  /** Paces the load, for a caller that pauses it. Default: its own. */
  readonly driver?: Driver
  setOf(key: string): string
}

/** Two users of one set, and a third one who only signs in. */
interface Team {
  readonly writer: BasicClient
  readonly reader: BasicClient
  readonly visitor: string
}

interface Feature {
  readonly name: 'edit' | 'sign in' | 'share a file'
  readonly perSecond: number
  run(team: Team): Promise<void>
}

/** A user gives up after this time. */
const timeoutMs = 10_000
const fileBytes = 16 * 1_024
/** The rate factor for password sign-ins, each of which takes a third of a second of CPU time. */
const passwordRateShare = 0.25
/** The maximum number of results to reread at the end. Longer drills keep the newest. */
const keptMax = 300
const readsAtOnce = 10

/**
 * Users of each set who edit messages, sign in and share files. They are separate from the users of
 * `Workload`, whose history checks require messages that never change.
 */
export class Features {
  readonly samples: OperationSample[] = []
  /** Wrong results, as text. */
  readonly wrong: string[] = []
  /** The operations that failed before the first fault or after the last one. */
  readonly failed: { readonly what: string; readonly error: string }[] = []
  /** Features that the cluster does not offer, each with the reason. */
  readonly omitted: string[] = []
  readonly #options: FeaturesOptions
  readonly #driver: Driver
  readonly #features: Feature[] = []
  readonly #credentials = new Map<string, Credentials>()
  readonly #clients = new Set<BasicClient>()
  /** Callbacks that each re-read an acknowledged result. */
  readonly #kept: { readonly what: string; isIntact(): Promise<boolean> }[] = []
  #teams: readonly Team[] = []

  constructor(options: FeaturesOptions) {
    this.#options = options
    this.#driver = options.driver ?? new Driver()
  }

  /** Connects the users, and finds out what the cluster offers. Errors are recorded as results. */
  async prepare(): Promise<void> {
    const { plan, table, prefix, onName } = this.#options
    if (plan.editsPerSecond + plan.signInsPerSecond + plan.filesPerSecond === 0) return
    this.#teams = usersOfEachSet(table, `${prefix}member-`, 3).map(uids => {
      for (const uid of uids) onName('user', uid)
      return { writer: this.#member(uids[0]!), reader: this.#member(uids[1]!), visitor: uids[2]! }
    })
    await this.#must('prepare edits, sign-ins and files', async () => {
      await Promise.all([...this.#clients].map(client => client.connect()))
      this.#offer('edit', plan.editsPerSecond, team => this.#edit(team))
      if (this.#options.entries.length === 0) {
        this.omitted.push('sign-ins and files (the cluster has no entry point)')
        return
      }
      if (plan.filesPerSecond > 0)
        this.#offerFiles(await new Files(this.#teams[0]!.writer).limits())
      if (plan.signInsPerSecond > 0) await this.#offerSignIns()
    })
  }

  start(): void {
    for (const feature of this.#features) {
      let turn = 0
      const next = (): Team => this.#teams[turn++ % this.#teams.length]!
      this.#driver.pace(feature.perSecond, dueMs => this.#sample(feature, next(), dueMs))
    }
  }

  /** Starts no new operations, and waits for those in progress. */
  end(): Promise<void> {
    return this.#driver.end()
  }

  /** Checks that each feature works in each set and has kept its data. Call it after recovery. */
  async verify(): Promise<void> {
    for (const team of this.#teams) {
      const set = this.#options.setOf(team.writer.uid)
      const tries = this.#features.map(feature =>
        this.#must(`${feature.name} in ${set}`, () => feature.run(team))
      )
      await Promise.all(tries)
    }
    while (this.#kept.length > 0 && this.failed.length === 0) {
      const reads = this.#kept.splice(0, readsAtOnce).map(({ what, isIntact }) =>
        this.#must(`read ${what}`, async () => {
          if (!(await isIntact())) this.wrong.push(`${what} is lost or has changed`)
        })
      )
      await Promise.all(reads)
    }
  }

  async close(): Promise<void> {
    void this.end()
    await Promise.allSettled([...this.#clients].map(client => client.close()))
  }

  #offer(name: Feature['name'], perSecond: number, run: Feature['run']): void {
    const tracked = (team: Team) => this.#options.ledger.track(name, run(team))
    if (perSecond > 0) this.#features.push({ name, perSecond, run: tracked })
  }

  #offerFiles({ enabled, types, maxBytes }: FileLimits): void {
    const sizeBytes = Math.min(fileBytes, maxBytes)
    if (!enabled) this.omitted.push('files (the cluster accepts none)')
    else if (types.length > 0) this.omitted.push('files (`files.types` is set)')
    else
      this.#offer('share a file', this.#options.plan.filesPerSecond, team =>
        this.#share(team, sizeBytes)
      )
  }

  async #offerSignIns(): Promise<void> {
    const { config, plan } = this.#options
    for (const { visitor } of this.#teams) {
      this.#credentials.set(visitor, await credentialsFor(visitor, this.#options))
    }
    const proof = proofOf(config)
    if (proof === 'token') this.omitted.push('the check of credentials (test users have tokens)')
    const share = proof === 'password' ? passwordRateShare : 1
    this.#offer('sign in', plan.signInsPerSecond * share, team => this.#signIn(team))
  }

  async #edit({ writer, reader }: Team): Promise<void> {
    const { session, msgid } = await writer.send({ to: reader.uid }, 'a draft', { timeoutMs })
    const text = `message ${msgid}, corrected`
    await writer.edit(session, msgid, text, { timeoutMs })
    this.#keep(`the edit of msgid ${msgid} of ${session}`, async () => {
      const { messages } = await reader.history(session, { from: msgid, limit: 1 }, { timeoutMs })
      return messages[0]?.text === text
    })
  }

  async #share({ writer, reader }: Team, sizeBytes: number): Promise<void> {
    const session = p2pSession(writer.uid, reader.uid)
    const text = randomBytes(sizeBytes).toString('hex').slice(0, sizeBytes)
    const file = await new Files(writer).upload(session, new Blob([text]), { timeoutMs })
    const { msgid } = await writer.send(session, { text: 'a file', files: [file] }, { timeoutMs })
    const what = `the file in msgid ${msgid} of ${session}`
    const isIntact = async (): Promise<boolean> => {
      const signal = AbortSignal.timeout(timeoutMs)
      const response = await new Files(reader).download(session, file, { signal })
      return (await response.text()) === text
    }
    this.#keep(what, isIntact)
    if (!(await isIntact())) this.wrong.push(`${what} arrived with different content`)
  }

  async #signIn({ visitor }: Team): Promise<void> {
    const credentials = this.#credentials.get(visitor)!
    const client = createClient({ ...credentials, entry: this.#options.entries, log: silentLog })
    this.#clients.add(client)
    try {
      await client.connect({ timeoutMs })
    } finally {
      this.#clients.delete(client)
      client.forget().catch(() => {})
    }
  }

  #member(uid: string): BasicClient {
    const { config, entries, token } = this.#options
    const addresses = [...gatewayAddresses(config).keys()]
    const start = entries.length > 0 ? { entry: entries } : { addresses }
    const client = createClient({ uid, token: token(uid), ...start, log: silentLog })
    this.#clients.add(client)
    return client
  }

  #keep(what: string, isIntact: () => Promise<boolean>): void {
    if (this.#kept.push({ what, isIntact }) > keptMax) this.#kept.shift()
  }

  async #sample({ name, run }: Feature, team: Team, atMs: number): Promise<void> {
    const pair = [team.writer.uid, team.reader.uid] as const
    const home = parseSession(p2pSession(...pair)).routingKey
    const sets = (name === 'sign in' ? [team.visitor] : [...pair, home]).map(this.#options.setOf)
    const error = await errorOf(run(team))
    this.samples.push({ name, sets, atMs, ms: performance.now() - atMs, error })
  }

  async #must(what: string, work: () => Promise<void>): Promise<void> {
    const error = await errorOf(work())
    if (error !== undefined) this.failed.push({ what, error })
  }
}

function errorOf(work: Promise<void>): Promise<string | undefined> {
  return work.then(
    () => undefined,
    error => (typeof error.code === 'string' ? error.code : String(error))
  )
}
