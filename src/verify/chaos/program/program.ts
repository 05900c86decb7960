import { appendFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { counted, hostPort, Prng, RingsetError } from '@ringset/base'
import { Patience, pause, waitUntil } from '@ringset/base/async'
import { compileTable } from '@ringset/routing-table/codec'
import { LogicClient } from '@ringset/sdk/internal/backend'
import pRetry from 'p-retry'
import { gatewayAddresses, routerAddresses } from '../../traffic/addresses.ts'
import type { HistoryRecorder } from '../../traffic/history-recorder.ts'
import { usersOfEachSet } from '../../traffic/user-names.ts'
import type { Arena } from '../cluster/arena.ts'
import { drillFolder } from '../cluster/dead-drills.ts'
import { entryUrls } from '../cluster/reach.ts'
import { failureText } from '../failure-text.ts'
import type { ReportCheck } from '../report/report-checks.ts'
import { programFiles } from '../report/report-folder.ts'
import { FaultyNetwork } from './faulty-network.ts'
import {
  afterCrash,
  exitCheck,
  historyChecks,
  type Life,
  meetingCheck,
  meetingMs,
  unjudgedProgram
} from './program-checks.ts'
import type { ProgramFault } from './program-faults.ts'
import { ProgramProcess } from './program-process.ts'
import { type StoredMessage, UserLines } from './user-lines.ts'

interface ProgramOptions {
  readonly command: string
  readonly faults: readonly ProgramFault[]
  readonly seed: number
  /** Called with a description each time the program is killed. */
  readonly onEvent: (event: string) => void
  /** Records the protocol lines, so that their messages can be traced. */
  readonly history: HistoryRecorder
  readonly arena: Arena
  /** The duration of the load. */
  readonly seconds: number
  readonly reportDirectory: string | undefined
  readonly signal: AbortSignal
}

const usersPerSet = 2
const stepMs = 200
/** With the fault `overlap`, a user gets this many `send` lines at once. */
const overlappingSends = 3
/** The time from `ready` until the output is blocked, and the time from then until the kill. */
const lifeMs = 3_000
const blockedMs = 1_000
const programStartMs = 15_000
/** The maximum time that a cluster fault waits for the program to restart. */
const restartMs = 30_000
const programEndMs = 20_000
/** Shell exit codes: the command is not executable, or was not found. */
const notExecutedCodes: readonly unknown[] = [126, 127]
const pageMessages = 1_000
const readRetries = 3

/** The user's own program in a drill: see docs/operate/your-program.md. */
export class Program {
  readonly #options: ProgramOptions
  readonly #folder = drillFolder()
  readonly #files: ReturnType<typeof programFiles>
  #process: ProgramProcess | undefined
  #lines: UserLines | undefined
  /** One name for each set. */
  #groupNames: readonly string[] = []
  #groupsCreated: Promise<void> | undefined
  readonly #network: FaultyNetwork
  #env: NodeJS.ProcessEnv = {}
  #timer: NodeJS.Timeout | undefined
  /** The signal that is aborted when the load ends. */
  readonly #loaded = new AbortController()
  #killing: Promise<void> | undefined
  #kills = 0
  readonly #lives: Life[] = []
  #spawnedAtMs = 0
  /** The time of the last cluster fault that waited in `beforeFault`. */
  #faultAtMs = Number.NEGATIVE_INFINITY
  #hasPrinted = false
  #isEnding = false

  constructor(options: ProgramOptions) {
    this.#options = options
    this.#network = new FaultyNetwork(options.faults, new Prng(options.seed, 'program'))
    const folder = resolve(options.reportDirectory ?? this.#folder)
    mkdirSync(folder, { recursive: true })
    this.#files = programFiles(folder)
    for (const file of Object.values(this.#files)) rmSync(file, { force: true })
    writeFileSync(this.#files.log, '')
  }

  /** Resolves when the program has printed a line or has exited, or after `programStartMs`. */
  async start(): Promise<void> {
    const { command, faults, arena, signal } = this.#options
    const table = compileTable(await arena.cluster.control.any(node => node.table()))
    const uids = usersOfEachSet(table, `${arena.prefix}program-`, usersPerSet).flat()
    this.#groupNames = usersOfEachSet(table, `${arena.prefix}program-group-`, 1).flat()
    arena.changes.begin(uids.map(id => ({ kind: 'user', id })))
    this.#env = { ...process.env, ...(await this.#variables(uids)) }
    const burst = faults.includes('overlap') ? overlappingSends : 1
    const lines = new UserLines(
      uids,
      line => this.#process!.write(line),
      burst,
      this.#options.history
    )
    this.#lines = lines
    const child = this.#spawn()
    const step = (): void => {
      if (lines.wantsGroups) this.#groupsCreated ??= this.#createGroups(uids, lines)
      const isLoading = !this.#loaded.signal.aborted
      this.#network.isActive = isLoading && lines.mode !== undefined
      if (this.#process!.exit === undefined) lines.step(isLoading)
    }
    this.#timer = setInterval(step, stepMs)
    if (faults.includes('kill')) this.#killing = this.#killRepeatedly()
    const hasStarted = (): boolean => this.#hasPrinted || child.exit !== undefined
    await waitUntil(hasStarted, { timeoutMs: programStartMs, intervalMs: 50, signal })
    const status = child.exit?.status ?? 0
    if (status === 0 || (this.#hasPrinted && !notExecutedCodes.includes(status))) return
    await this.#end(0)
    const reason = child.uncaught ?? child.lastErrors.at(-1) ?? `${command} exited with ${status}`
    throw new RingsetError('USAGE', `--client cannot be run: ${reason}`)
  }

  /**
   * Resolves when the program is running, so that a cluster fault can be injected, or on timeout.
   */
  async beforeFault(signal: AbortSignal): Promise<void> {
    const isRunning = (): boolean =>
      this.#lives.at(-1)?.toMs === Number.POSITIVE_INFINITY || this.#lines!.mode === undefined
    await waitUntil(isRunning, { timeoutMs: restartMs, intervalMs: 20, signal })
    this.#faultAtMs = performance.now()
  }

  #spawn(): ProgramProcess {
    this.#spawnedAtMs = performance.now()
    this.#process = new ProgramProcess({
      command: this.#options.command,
      env: this.#env,
      logFile: this.#files.log,
      pipeFile: join(this.#folder, 'output'),
      onLine: line => {
        this.#hasPrinted = true
        const wasReady = this.#lines!.isReady
        this.#lines!.take(line)
        if (wasReady || !this.#lines!.isReady) return
        this.#lives.push({ fromMs: performance.now(), toMs: Number.POSITIVE_INFINITY })
      }
    })
    return this.#process
  }

  /** Kills the program periodically, unless it writes a history, which would then lose lines. */
  async #killRepeatedly(): Promise<void> {
    const { signal } = this.#loaded
    const hasExited = (): boolean => this.#process!.exit !== undefined
    while (!this.#isEnding) {
      const hasStartedInLoad = this.#kills > 0 && !signal.aborted
      const isOver = (): boolean => this.#lines!.isReady || hasExited() || this.#isEnding
      await waitUntil(isOver, { intervalMs: stepMs })
      if (this.#lines!.isReady) {
        const life = this.#lives.at(-1)!
        await pause(Math.max(lifeMs, 2 * (life.fromMs - this.#spawnedAtMs)), signal)
        const isFaultOver = (): boolean => performance.now() - this.#faultAtMs > 1.5 * meetingMs
        await waitUntil(isFaultOver, { timeoutMs: lifeMs, intervalMs: 20, signal })
        if (signal.aborted || hasExited() || existsSync(this.#files.history)) return
        life.toMs = performance.now()
        this.#process!.blockOutput()
        await pause(blockedMs, signal)
        this.#kills++
        this.#options.onEvent('killed the program')
        await this.#restart()
      } else {
        // A start during a fault may fail. Like a supervisor, the drill tries again.
        if (!hasStartedInLoad) return
        await pause(lifeMs, signal)
        await this.#restart()
      }
    }
  }

  async #restart(): Promise<void> {
    await this.#process!.crash()
    if (this.#isEnding) return
    appendFileSync(this.#files.log, '\n(the drill starts the program again)\n')
    this.#lines!.restart()
    this.#spawn()
  }

  /** Lets the program finish its messages while it makes progress, then stops it. */
  async finish(patienceMs: number): Promise<void> {
    const { signal } = this.#options
    const lines = this.#lines!
    const patience = new Patience(patienceMs)
    const until = (holds: () => boolean) => {
      const look = (): boolean => {
        patience.note(0, lines.progress)
        return holds() || patience.isOver
      }
      return waitUntil(look, { intervalMs: stepMs, signal })
    }
    const hasExited = (): boolean => this.#process!.exit !== undefined
    this.#loaded.abort()
    if (lines.mode !== undefined) {
      let isRestarted = false
      void Promise.resolve(this.#killing).then(() => {
        isRestarted = true
      })
      await until(() => isRestarted)
      await until(() => lines.isSent || lines.isSettled || hasExited())
      lines.close()
      await until(() => lines.isSettled || hasExited())
    }
    if (!signal.aborted) await this.#end(programEndMs)
  }

  /**
   * Stops the program, and returns its checks. Call it after `finish`. @param faultsMs the start
   * times of the cluster faults.
   */
  async checks(faultsMs: readonly number[]): Promise<ReportCheck[]> {
    const [firstFaultMs] = faultsMs
    const hasEnded = await this.#end(0)
    const { exit, lastErrors, uncaught } = this.#process!
    const ofExit = exitCheck({ exit: exit!, hasEnded, lastErrors, uncaught, firstFaultMs })
    const others = [
      ...(this.#lines!.isUsed ? [await this.#usersCheck(this.#lines!)] : []),
      ...historyChecks(this.#files.history),
      ...(this.#lives.length > 0 && faultsMs.length > 0
        ? [meetingCheck(this.#lives, faultsMs)]
        : [])
    ]
    const hasCrashed = ofExit.ok === false && hasEnded
    if (hasCrashed) return [ofExit, ...others.map(afterCrash)]
    if (others.length > 0) return [ofExit, ...others]
    const output = this.#hasPrinted ? 'no `ready send`' : 'nothing (is the output flushed?)'
    const note = `It printed ${output} and wrote no history, so its messages were not checked`
    return [{ ...ofExit, detail: `${ofExit.detail}. ${note}` }]
  }

  /** The checks for a drill that ends early: only the errors evident from the program's output. */
  checksSoFar(): ReportCheck[] {
    return [unjudgedProgram, ...(this.#lines?.checkSoFar() ?? [])]
  }

  async close(): Promise<void> {
    await this.#end(0)
    this.#network.close()
    rmSync(this.#folder, { recursive: true, force: true })
  }

  async #end(graceMs: number): Promise<boolean> {
    clearInterval(this.#timer)
    this.#isEnding = true
    this.#loaded.abort()
    await Promise.all([this.#killing, this.#groupsCreated])
    return (await this.#process?.end(graceMs, this.#options.signal)) ?? true
  }

  /**
   * Builds the environment. Undefined values mask inherited variables meant for another cluster.
   */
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
    const network = this.#network
    const proxied = (web: boolean): Promise<string[]> =>
      Promise.all([...gatewayAddresses(config, web).keys()].map(address => network.proxy(address)))
    const gateways = await proxied(false)
    await proxied(true)
    const stateFolder = join(this.#folder, 'state')
    mkdirSync(stateFolder)
    return {
      RINGSET_URL: entry && (await network.proxy(entry, true)),
      RINGSET_USERS: (await Promise.all(users)).join(','),
      RINGSET_GATEWAYS: gateways.join(','),
      RINGSET_ROUTERS: routerAddresses(config).join(','),
      RINGSET_CONNECT: config.nodes.map(node => hostPort(node.host, node.controlPort)).join(','),
      RINGSET_CREDENTIAL: credentialFile,
      RINGSET_PREFIX: `${arena.prefix}program-`,
      RINGSET_SECONDS: String(seconds),
      RINGSET_HISTORY: this.#files.history,
      RINGSET_STATE: stateFolder,
      RINGSET_DATA: undefined,
      ...(api && { RINGSET_API: await network.proxy(api.url), RINGSET_API_KEY: api.key })
    }
  }

  /** Describes the faults injected into the program, as a clause to append to a sentence. */
  #faultsText(): string {
    const { delay, cut, reset } = this.#network.counts
    const counts = Object.entries({ kill: this.#kills, delay, cut, reset })
    const texts = counts.flatMap(([name, count]) => (count > 0 ? [counted(count, name)] : []))
    return texts.length === 0 ? '' : `; the program had ${texts.join(', ')}`
  }

  #backend(): LogicClient {
    const { cluster, credential, prefix } = this.#options.arena
    const addresses = routerAddresses(cluster.config)
    return new LogicClient({ addresses, credential, name: `${prefix}program` })
  }

  /** Creates a group of all users in each set. It keeps trying, because faults may have begun. */
  async #createGroups(members: readonly string[], lines: UserLines): Promise<void> {
    const { signal } = this.#loaded
    await using backend = this.#backend()
    const create = (name: string) =>
      pRetry(() => backend.group(name).create({ members }, { signal }), {
        signal,
        maxTimeout: 1_000,
        retries: Number.POSITIVE_INFINITY
      })
    try {
      await Promise.all(this.#groupNames.map(create))
      lines.groups = this.#groupNames
    } catch {
      // The load has ended. `UserLines.check` reports that no group was used.
    }
  }

  async #usersCheck(lines: UserLines): Promise<ReportCheck> {
    await using backend = this.#backend()
    try {
      const stored = new Map<string, StoredMessage[]>()
      for (const [session, uid] of lines.sessions) {
        stored.set(session, await messagesOf(backend, uid, session))
      }
      return lines.check(stored, this.#faultsText())
    } catch (error) {
      const detail = `the messages could not be read: ${failureText(error)}`
      return { name: 'program-users', ok: 'unknown', detail, examples: [] }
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
    const read = () => backend.history(uid, { session }, from, pageMessages)
    const { messages } = await pRetry(read, { retries: readRetries })
    if (messages.length === 0) return all
    all.push(...messages)
  }
}
