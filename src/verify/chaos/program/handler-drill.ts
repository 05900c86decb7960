import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { counted, grouped, RingsetError, silentLog } from '@ringset/base'
import { pause, waitUntil } from '@ringset/base/async'
import { parseJson } from '@ringset/base/input'
import { handlerProblems } from '@ringset/control/health'
import { CanaryOperator } from '@ringset/operations/operators'
import { compileTable } from '@ringset/routing-table/codec'
import { createClient } from '@ringset/sdk/client'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { gatewayAddresses, routerAddresses } from '../../traffic/addresses.ts'
import { closeAll, Driver } from '../../traffic/driver.ts'
import type { HistoryRecorder } from '../../traffic/history-recorder.ts'
import { usersOfEachSet } from '../../traffic/user-names.ts'
import type { Arena } from '../cluster/arena.ts'
import { drillFolder } from '../cluster/dead-drills.ts'
import { examplesMax, isTemporary, type ReportCheck } from '../report/report-checks.ts'
import { handlersLog } from '../report/report-folder.ts'
import type { ProgramFault } from './program-faults.ts'
import { ProgramProcess } from './program-process.ts'
import { sampleCommand } from './sample-instance.ts'

interface HandlerDrillOptions {
  /** The command that starts one instance. Default: the drill's own sample instance. */
  readonly command: string | undefined
  readonly perSecond: number
  readonly faults: readonly ProgramFault[]
  readonly onEvent: (event: string) => void
  readonly history: HistoryRecorder
  readonly arena: Arena
  readonly reportDirectory: string | undefined
  readonly signal: AbortSignal
}

interface Instance {
  readonly process: ProgramProcess
  isReady: boolean
}

const instanceCount = 3
const usersPerSet = 8
const startMs = 60_000
/** The pause between instance faults. */
const calmMs = 2_000
/** The fault sequence. One freeze is shorter than the default `handlers.silenceMs`, one longer. */
const plan = [
  ['kill', 500],
  ['freeze', 2_500],
  ['freeze', 7_000]
] as const
/**
 * The first kill is a crash loop: the instance is killed this many times, each time soon after its
 * start.
 */
const crashLoop = { kills: 3, lifeMs: 300 } as const
const endMs = 20_000

/** Formats the outcome counts. The total counts each retry as a request. */
function outcomesText(outcomes: ReadonlyMap<string, number>): string {
  const total = [...outcomes.values()].reduce((sum, count) => sum + count, 0)
  const parts = [...outcomes].map(([code, count]) => `${grouped(count)} ${code}`)
  return `${counted(total, 'request')}, including retries: ${parts.join(', ')}`
}

/**
 * Runs handler instances during a drill and sends requests to them: see
 * docs/operate/your-program.md.
 */
export class HandlerDrill {
  readonly #options: HandlerDrillOptions
  readonly #folder = drillFolder()
  readonly #driver = new Driver()
  readonly #instances: Instance[] = []
  readonly #outcomes = new Map<string, number>()
  readonly #wrong: string[] = []
  #clients: BasicClient[] = []
  /** The handler to call and its data, from the first `ready` line. */
  #handler: { readonly name: string; readonly data: object } | undefined
  #faults: Promise<void> | undefined
  #counts = { kill: 0, freeze: 0, starts: 0, requests: 0 }

  constructor(options: HandlerDrillOptions) {
    this.#options = options
  }

  /** Resolves when all instances are ready, and the requests have begun. Throws USAGE. */
  async start(): Promise<void> {
    const { arena, perSecond, reportDirectory, signal } = this.#options
    writeFileSync(join(this.#folder, 'credential'), arena.credential, { mode: 0o600 })
    mkdirSync(reportDirectory ?? this.#folder, { recursive: true })
    writeFileSync(this.#logFile, '')
    for (let i = 0; i < instanceCount; i++) this.#spawn(i)
    const table = compileTable(await arena.cluster.control.any(node => node.table()))
    const uids = usersOfEachSet(table, `${arena.prefix}caller-`, usersPerSet).flat()
    arena.changes.begin(uids.map(id => ({ kind: 'user', id })))
    const addresses = [...gatewayAddresses(arena.cluster.config).keys()]
    this.#clients = uids.map(uid =>
      createClient({ uid, token: arena.token(uid), addresses, log: silentLog })
    )
    await Promise.all(this.#clients.map(client => client.connect({ timeoutMs: startMs })))
    const isOver = () => this.#isReady || this.#instances.some(({ process }) => process.exit)
    await waitUntil(isOver, { timeoutMs: startMs, intervalMs: 50, signal })
    const late = this.#instances.find(({ isReady }) => !isReady)?.process
    if (late !== undefined && !signal.aborted) {
      const reason = late.uncaught ?? late.lastErrors.at(-1) ?? 'it has not printed `ready NAME`'
      throw new RingsetError('USAGE', `a handler instance did not start: ${reason}`)
    }
    if (signal.aborted) return
    if (arena.endpoints) {
      arena.endpoints.onRun = id =>
        this.#options.history.add('drill-http', 'ok', 'handler.run', id, { hasKey: false })
    }
    this.#driver.pace(perSecond, () => this.#requestTwice())
    this.#faults = this.#injectFaults()
  }

  /** Ends the faults and the load. Then the service must answer each user. */
  async finish(): Promise<void> {
    await Promise.all([this.#driver.end(), this.#faults])
    const { signal } = this.#options
    await waitUntil(() => this.#isReady, { timeoutMs: startMs, intervalMs: 50, signal })
  }

  /**
   * Returns the checks of the handlers. Call it when the cluster has recovered. The history records
   * the handler invocations.
   */
  async checks(): Promise<ReportCheck[]> {
    const { kill, freeze } = this.#counts
    const outcomes = outcomesText(this.#outcomes)
    // A user may be paused for a minute after the loss of two instances.
    const { endpoints, cluster } = this.#options.arena
    const last = await Promise.all(
      this.#clients.flatMap((one, i) => [
        this.#request(one, `k-last${i}`),
        ...(endpoints ? [this.#request(one, `n-last${i}`, endpoints.handler)] : [])
      ])
    )
    const findings = handlerProblems(await cluster.control.sample())
      .filter(({ code }) => code === 'HandlerDegraded' || code === 'HandlerRestarting')
      .map(({ text }) => `doctor reports ${text}`)
    const unserved = last.filter(code => code !== 'ok' && code !== 'RATE_LIMITED')
    const faults = `the instances had ${counted(kill, 'kill')} and ${counted(freeze, 'freeze')}`
    const exits = this.#instances.flatMap(({ process: { exit, uncaught = '' } }) =>
      exit ? [`an instance exited unexpectedly with ${exit.status} ${uncaught}`.trim()] : []
    )
    const wrong = [...exits, ...this.#wrong]
    const late = unserved.map(code => `after the recovery, a request failed with ${code}`)
    return [
      {
        name: 'program-handlers',
        ok: wrong.length + late.length === 0,
        detail: [outcomes, faults, ...findings].join('; '),
        examples: [...wrong, ...late].slice(0, examplesMax),
        timeLimit: wrong.length === 0 && late.length > 0
      }
    ]
  }

  async close(): Promise<void> {
    const { arena, command, signal } = this.#options
    void this.#driver.end()
    await Promise.all([closeAll(this.#clients), this.#faults])
    await Promise.all(this.#instances.map(({ process }) => process.end(endMs, signal)))
    rmSync(this.#folder, { recursive: true, force: true })
    if (!arena.lasting || command !== undefined || this.#handler === undefined) return
    // Unregister the handler, or the cluster would report it as missing.
    const entry = { tenant: '', name: this.#handler.name, version: '' }
    await new CanaryOperator(arena.cluster.control).setStable([entry]).catch(() => {})
  }

  get #isReady(): boolean {
    return this.#instances.every(({ isReady }) => isReady)
  }

  get #logFile(): string {
    return handlersLog(this.#options.reportDirectory ?? this.#folder)
  }

  #spawn(index: number): void {
    const { arena, history, command = sampleCommand('ringset-drill.echo') } = this.#options
    const name = `drill-${index + 1}`
    const start = `${name}#${++this.#counts.starts}`
    const env = {
      ...process.env,
      RINGSET_ROUTERS: routerAddresses(arena.cluster.config).join(','),
      RINGSET_CREDENTIAL: join(this.#folder, 'credential'),
      RINGSET_INSTANCE: name
    }
    const onLine = (line: string): void => {
      const [, word, subject = '', rest = ''] = /^(ready|ran) (\S+) ?(.*)$/.exec(line) ?? []
      if (word === 'ran')
        history.add(start, 'ok', 'handler.run', subject, { hasKey: subject[0] === 'k' })
      if (word !== 'ready') return
      this.#handler ??= { name: subject, data: parseJson<object>(rest) ?? {} }
      instance.isReady = true
    }
    const files = { logFile: this.#logFile, pipeFile: join(this.#folder, name) }
    const instance = {
      process: new ProgramProcess({ command, env, onLine, ...files }),
      isReady: false
    }
    this.#instances[index] = instance
  }

  /**
   * Only one instance is faulted at a time, so that the service is running when cluster faults
   * occur.
   */
  async #injectFaults(): Promise<void> {
    const { faults, onEvent, arena } = this.#options
    const { signal } = this.#driver
    const chosen = plan.filter(([fault]) => faults.includes(fault))
    for (let turn = 0; chosen.length > 0; turn++) {
      await waitUntil(() => this.#isReady, { intervalMs: 100, signal })
      await pause(calmMs, signal)
      const [fault, forMs] = chosen[turn % chosen.length]!
      const isFirstKill = turn === 0 && fault === 'kill' && !signal.aborted
      if (isFirstKill && arena.endpoints) {
        arena.endpoints.killFirst()
        onEvent('killed the handler endpoint drill-http-1')
      }
      for (let kills = 1; isFirstKill && kills < crashLoop.kills; kills++) {
        if (!(await this.#inject(fault, 0, 0))) return
        await waitUntil(() => this.#isReady, { intervalMs: 100, signal })
        await pause(crashLoop.lifeMs, signal)
      }
      if (!(await this.#inject(fault, turn % instanceCount, forMs))) return
    }
  }

  /** Injects a fault and repairs it. Returns false if the drill or the instance has ended. */
  async #inject(fault: 'kill' | 'freeze', index: number, forMs: number): Promise<boolean> {
    const { onEvent } = this.#options
    const { signal } = this.#driver
    const { process } = this.#instances[index]!
    if (signal.aborted || process.exit !== undefined) return false
    this.#counts[fault]++
    if (fault === 'kill') await process.crash()
    else process.freeze(true)
    const instance = `the handler instance drill-${index + 1}`
    onEvent(`${fault === 'kill' ? 'killed' : 'paused'} ${instance}`)
    await pause(forMs, signal)
    if (fault === 'kill') this.#spawn(index)
    else process.freeze(false)
    onEvent(`${fault === 'kill' ? 'restarted' : 'resumed'} ${instance}`)
    return true
  }

  /** Every other request has a key and is sent twice, as it would be after an application crash. */
  async #requestTwice(): Promise<void> {
    const number = ++this.#counts.requests
    const client = this.#clients[(number >> 1) % this.#clients.length]!
    const id = `${number % 2 === 0 ? 'k' : 'n'}${number}`
    const { endpoints } = this.#options.arena
    if (endpoints && number % 10 === 1)
      return void (await this.#request(client, id, endpoints.handler))
    if ((await this.#request(client, id)) !== 'ok' || id[0] !== 'k') return
    await pause(calmMs, this.#driver.signal)
    await this.#request(client, id)
  }

  /** Resolves with `ok`, or the error code. A refusal counts as a response from the service. */
  async #request(client: BasicClient, id: string, name = this.#handler!.name): Promise<string> {
    const { data } = this.#handler!
    const request = client.request(name, { ...data, id }, id[0] === 'k' ? { key: id } : {})
    const code = await this.#options.history.ledger.track('call a handler', request).then(
      () => 'ok',
      ({ code }: RingsetError) => (code === 'HANDLER_REFUSED' ? 'ok' : code)
    )
    this.#outcomes.set(code, (this.#outcomes.get(code) ?? 0) + 1)
    if (!isTemporary(code) && code !== 'HANDLER_CRASHED' && this.#wrong.length < examplesMax) {
      this.#wrong.push(`request ${id} of ${client.uid} failed with ${code}`)
    }
    return code
  }
}
