import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { counted } from '../../../base/counted.ts'
import { RingsetError } from '../../../base/errors.ts'
import { hostPort } from '../../../base/host-port.ts'
import { waitUntil } from '../../../base/wait.ts'
import { compileTable } from '../../../protocol/table/compile-table.ts'
import { LogicClient } from '../../../sdk/backend/logic-client.ts'
import { gatewayAddresses, routerAddresses } from '../../traffic/addresses.ts'
import { usersOfEachSet } from '../../traffic/user-names.ts'
import type { Arena } from '../cluster/arena.ts'
import { drillFolder } from '../cluster/dead-drills.ts'
import { entryUrls } from '../cluster/reach.ts'
import { failureText } from '../failure-text.ts'
import type { ReportCheck } from '../report/report-checks.ts'
import { programFiles } from '../report/report-folder.ts'
import { LossyProxy } from './lossy-proxy.ts'
import { exitCheck, historyChecks } from './program-checks.ts'
import { ProgramProcess } from './program-process.ts'
import { type StoredMessage, UserLines } from './user-lines.ts'

interface ProgramOptions {
  readonly command: string
  readonly arena: Arena
  /** The length of the load. */
  readonly seconds: number
  readonly reportDirectory: string | undefined
  readonly signal: AbortSignal
}

const usersPerSet = 2
const stepMs = 200
const programStartMs = 15_000
const programEndMs = 20_000
/** Of the shell: the command is not executable, or was not found. */
const notExecutedCodes: readonly unknown[] = [126, 127]
const pageMessages = 1_000

/** The user's own program in a drill: see docs/operate/your-program.md. */
export class Program {
  readonly #options: ProgramOptions
  readonly #folder = drillFolder()
  readonly #files: ReturnType<typeof programFiles>
  #process: ProgramProcess | undefined
  #lines: UserLines | undefined
  readonly #proxies: LossyProxy[] = []
  #timer: NodeJS.Timeout | undefined
  #isLoading = true
  #hasPrinted = false
  #ended: Promise<boolean> | undefined

  constructor(options: ProgramOptions) {
    this.#options = options
    const folder = resolve(options.reportDirectory ?? this.#folder)
    mkdirSync(folder, { recursive: true })
    this.#files = programFiles(folder)
    for (const file of Object.values(this.#files)) rmSync(file, { force: true })
    writeFileSync(this.#files.log, '')
  }

  /** Resolves when the program has printed a line or has ended, or after `programStartMs`. */
  async start(): Promise<void> {
    const { command, arena, signal } = this.#options
    const table = compileTable(await arena.cluster.control.any(node => node.table()))
    const uids = usersOfEachSet(table, `${arena.prefix}program-`, usersPerSet).flat()
    arena.changes.begin(uids.map(id => ({ kind: 'user', id })))
    const env = { ...process.env, ...(await this.#variables(uids)) }
    const lines = new UserLines(uids, line => child.write(line))
    const onLine = (line: string): void => {
      this.#hasPrinted = true
      lines.take(line)
      for (const proxy of this.#proxies) proxy.isLosing = lines.mode !== undefined
    }
    const child = new ProgramProcess({ command, env, logFile: this.#files.log, onLine })
    this.#process = child
    this.#lines = lines
    this.#timer = setInterval(() => child.exit ?? lines.step(this.#isLoading), stepMs)
    const hasStarted = (): boolean => this.#hasPrinted || child.exit !== undefined
    await waitUntil(hasStarted, { timeoutMs: programStartMs, intervalMs: 50, signal })
    if (!notExecutedCodes.includes(child.exit?.status)) return
    await this.#end(0)
    throw new RingsetError('USAGE', `--with cannot be run: ${child.lastErrors.at(-1) ?? command}`)
  }

  /** Lets the program finish its messages, and ends it. */
  async finish(settleMs: number): Promise<void> {
    const { signal } = this.#options
    this.#isLoading = false
    const isDone = (): boolean => this.#lines!.isSettled || this.#process!.exit !== undefined
    await waitUntil(isDone, { timeoutMs: settleMs, intervalMs: stepMs, signal })
    if (!signal.aborted) await this.#end(programEndMs)
  }

  /** Call after `finish`. */
  async checks(firstFaultMs: number | undefined): Promise<ReportCheck[]> {
    const hasEnded = await this.#end(0)
    const { exit, lastErrors } = this.#process!
    const ofExit = exitCheck({ exit: exit!, hasEnded, lastErrors, firstFaultMs })
    const others = [
      ...(this.#lines!.isUsed ? [await this.#usersCheck(this.#lines!)] : []),
      ...historyChecks(this.#files.history)
    ]
    if (others.length > 0) return [ofExit, ...others]
    const output = this.#hasPrinted ? 'no `ready send`' : 'nothing (is the output flushed?)'
    const note = `It printed ${output} and wrote no history, so its messages were not checked`
    return [{ ...ofExit, detail: `${ofExit.detail}. ${note}` }]
  }

  async close(): Promise<void> {
    await this.#end(0)
    for (const proxy of this.#proxies) proxy.close()
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #end(graceMs: number): Promise<boolean> {
    clearInterval(this.#timer)
    this.#ended ??= this.#process?.end(graceMs, this.#options.signal)
    return this.#ended ?? Promise.resolve(true)
  }

  /** Undefined values hide those that the drill has inherited, which name another cluster. */
  async #variables(uids: readonly string[]): Promise<NodeJS.ProcessEnv> {
    const { arena, seconds } = this.#options
    const { config } = arena.cluster
    const credentialFile = join(this.#folder, 'credential')
    writeFileSync(credentialFile, arena.credential, { mode: 0o600 })
    const users = uids.map(async uid => {
      const token = arena.token(uid)
      return `${uid}=${typeof token === 'string' ? token : await token()}`
    })
    const [entry] = await entryUrls(arena.cluster)
    const api = await arena.api?.()
    return {
      RINGSET_URL: entry && (await this.#lossy(entry)),
      RINGSET_USERS: (await Promise.all(users)).join(','),
      RINGSET_GATEWAYS: [...gatewayAddresses(config).keys()].join(','),
      RINGSET_ROUTERS: routerAddresses(config).join(','),
      RINGSET_CONNECT: config.nodes.map(node => hostPort(node.host, node.controlPort)).join(','),
      RINGSET_CREDENTIAL: credentialFile,
      RINGSET_PREFIX: `${arena.prefix}program-`,
      RINGSET_SECONDS: String(seconds),
      RINGSET_HISTORY: this.#files.history,
      RINGSET_DATA: undefined,
      ...(api && { RINGSET_API: await this.#lossy(api.url), RINGSET_API_KEY: api.key })
    }
  }

  async #lossy(url: string): Promise<string> {
    if (!url.startsWith('http:')) return url
    const proxy = new LossyProxy(url)
    this.#proxies.push(proxy)
    return await proxy.listen()
  }

  async #usersCheck(lines: UserLines): Promise<ReportCheck> {
    const { cluster, credential, prefix } = this.#options.arena
    const addresses = routerAddresses(cluster.config)
    const backend = new LogicClient({ addresses, credential, name: `${prefix}program` })
    try {
      const stored = new Map<string, StoredMessage[]>()
      for (const [session, uid] of lines.sessions) {
        stored.set(session, await messagesOf(backend, uid, session))
      }
      const lost = this.#proxies.reduce((sum, proxy) => sum + proxy.lost, 0)
      const note = lost > 0 ? `; the drill dropped ${counted(lost, 'HTTP response')}` : ''
      return lines.check(stored, note)
    } catch (error) {
      const detail = `the messages could not be read: ${failureText(error)}`
      return { name: 'program-users', ok: 'unknown', detail, examples: [] }
    } finally {
      await backend.close()
    }
  }
}

async function messagesOf(
  backend: LogicClient,
  uid: string,
  session: string
): Promise<StoredMessage[]> {
  const all: StoredMessage[] = []
  for (;;) {
    const from = (all.at(-1)?.msgid ?? 0) + 1
    const { messages } = await backend.history(uid, { session }, from, pageMessages)
    if (messages.length === 0) return all
    all.push(...messages)
  }
}
