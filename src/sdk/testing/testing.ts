/*
 * `ringset/testing`: a disposable cluster for application tests. The SDK does not contain the
 * cluster, so this module drives the launcher through the command line.
 */

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import * as rules from '@ringset/protocol/arguments'

/** The options of `startTestCluster`. */
export interface TestClusterOptions {
  /**
   * The `ringset` program, or the folder of a built copy of ringset. Default: the environment
   * variable RINGSET_PROGRAM, or else `ringset` on the PATH.
   */
  readonly program?: string | undefined
  /** A configuration file; its ports are replaced. Default: sets s1 and s2 of three nodes. */
  readonly config?: string | undefined
  /** Fields that replace those of the configuration, such as `{ entry: { signIn: 'none' } }`. */
  readonly settings?: Readonly<Record<string, object>> | undefined
}

/** A cluster of real processes, on free ports and in a temporary directory. */
export interface TestCluster extends AsyncDisposable {
  /** The options for `new LogicClient`. */
  readonly backend: { readonly addresses: readonly string[]; readonly credentialFile: string }
  /** The entry point's URL, for `connect`. Undefined if the configuration has none. */
  readonly entry: string | undefined
  /**
   * The options for `createApiClient`, with a key that has the scopes of `all`. Reading it throws
   * INVALID_ARGUMENT if the configuration has no API server. `urls` lists all of them.
   */
  readonly api: { readonly url: string; readonly urls: readonly string[]; readonly key: string }
  /** Waits until a set has a leader, kills its process with SIGKILL, and returns its node. */
  killLeader(set: string): Promise<string>
  /** Runs a `ringset` command on this cluster, such as `'node', 'start', id`. Returns its JSON. */
  run<T = unknown>(...words: string[]): Promise<T>
  /** Stops all processes, and deletes their data. */
  stop(): Promise<void>
}

/** The output of `ringset up --json`. */
interface Report {
  readonly nodes: readonly { readonly addresses: { readonly peer: string } }[]
  readonly web: readonly string[]
  readonly api?: readonly string[]
}

interface Status {
  readonly sets: readonly {
    readonly id: string
    readonly router: { readonly leader: string | null }
  }[]
}

const path = rules.optional(rules.text(4_096))
const optionFields = rules.fields({
  program: path,
  config: path,
  settings: (value: unknown) => value ?? {}
})
const leaderTimeoutMs = 30_000

/**
 * Starts a cluster, and resolves when it is ready. It also stops if the calling process crashes.
 * @throws INVALID_ARGUMENT if the program cannot be run, NODE_FAILED if the start fails.
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const { program, config, settings } = optionFields(options, 'startTestCluster')
  const [file, ...script] = commandOf(program ?? (process.env.RINGSET_PROGRAM || 'ringset'))
  const directory = await mkdtemp(join(tmpdir(), 'ringset-test-'))
  const argumentsOf = (words: string[]) => [...script, ...words, '--json', '--data', directory]
  // Remove variables such as RINGSET_CONNECT, which would direct commands to a real cluster.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith('RINGSET_'))
  )
  const up = argumentsOf(['up', '--free-ports', ...(config ? ['--config', config] : [])])
  if (options.settings) up.push('--override', JSON.stringify(settings))
  const launcher = spawn(file, up, { env, stdio: ['ignore', 'pipe', 'pipe', 'ipc'] })
  const closed = new Promise(resolve => launcher.once('close', resolve))
  const stop = async (): Promise<void> => {
    if (!launcher.killed) launcher.kill()
    await closed
    await rm(directory, { recursive: true, force: true })
  }
  const run = async <T>(...words: string[]): Promise<T> => {
    const { stdout } = await promisify(execFile)(file, argumentsOf(words), { env }).catch(error => {
      // `status` returns this exit code while a node is down.
      if (words[0] === 'status' && error.code === 5) return error
      throw new Error(`ringset ${words.join(' ')}: ${error.stderr}${error.stdout}`, {
        cause: error
      })
    })
    return JSON.parse(stdout)
  }
  const start = async () => {
    const { api: urls = [], ...report } = await reportOf(launcher)
    const [url] = urls
    if (url === undefined) return { ...report, api: undefined }
    const { key } = await run<{ key: string }>('app', 'key', 'create', 'tests', '--scope', 'all')
    return { ...report, api: { url, urls, key } }
  }
  const { nodes, web, api } = await start().catch(async error => {
    await stop()
    throw error
  })
  const addresses = nodes.map(node => node.addresses.peer)
  return {
    backend: { addresses, credentialFile: join(directory, 'credential') },
    entry: web[0],
    get api() {
      if (api !== undefined) return api
      throw new RingsetError('INVALID_ARGUMENT', 'the configuration has no API server', {
        argument: 'config'
      })
    },
    killLeader: set => killLeader(run, set),
    run,
    stop,
    [Symbol.asyncDispose]: stop
  }
}

function commandOf(program: string): [file: string, ...script: string[]] {
  const built = join(program, 'dist/bin/ringset.js')
  const script = existsSync(built) ? built : program
  return script.endsWith('.js') ? [process.execPath, script] : [script]
}

function reportOf(launcher: ChildProcess): Promise<Report> {
  return new Promise((resolve, reject) => {
    let output = ''
    let errors = ''
    launcher.stderr!.setEncoding('utf8').on('data', text => {
      errors += text
    })
    launcher.stdout!.setEncoding('utf8').on('data', text => {
      output += text
      try {
        const report = JSON.parse(output)
        if ('nodes' in report) resolve(report)
      } catch {
        // The rest of the report has not arrived yet.
      }
    })
    launcher.on('error', cause => {
      const text = `cannot run ${launcher.spawnfile}: set \`program\` or RINGSET_PROGRAM to the ringset executable, or to a built checkout`
      reject(new RingsetError('INVALID_ARGUMENT', text, { argument: 'program' }, cause))
    })
    launcher.once('close', () => {
      reject(new RingsetError('NODE_FAILED', `the cluster did not start: ${errors}${output}`))
    })
  })
}

async function killLeader(run: TestCluster['run'], setId: string): Promise<string> {
  let leader = null as string | null
  const hasLeader = async (): Promise<boolean> => {
    const set = (await run<Status>('status')).sets.find(({ id }) => id === setId)
    if (set === undefined) throw rules.invalid('killLeader.set', 'a set id', setId)
    leader = set.router.leader
    return leader !== null
  }
  await waitUntil(hasLeader, { timeoutMs: leaderTimeoutMs, intervalMs: 100 })
  if (leader === null) throw new RingsetError('NO_LEADER', `set ${setId} has no leader`)
  await run('node', 'kill', leader)
  return leader
}
