import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import type { RingsetError } from '@ringset/base'
import { onTestFinished } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { programPath } from '../../support/programs.ts'
import { pythonEnv } from '../../support/python.ts'
import { root } from '../../tidy/files.ts'
import type { Stage } from './stage.ts'

/** The languages of instances. Each is also the prefix of its handler. */
export const languages = ['node', 'python'] as const
export type Language = (typeof languages)[number]

const timeoutMs = 60_000
const folder = join(root, 'test/integration/conformance')

export interface InstanceOptions {
  readonly name: string
  readonly version?: string
  readonly key?: string
  readonly concurrency?: number
  readonly credentialFile?: string
  /** If set, the instance authenticates only with its `key`. */
  readonly caFile?: string
}

/** A process with the handler `LANGUAGE.run`. */
export class Instance {
  /** The `id` in the data of each request for which the handler has run. */
  readonly ran: string[] = []
  readonly #child: ChildProcess
  #start: string | undefined

  constructor(stage: Stage, language: Language, options: InstanceOptions) {
    const { peers: addresses, credentialFile } = stage.setupOf('')
    const given = { prefix: language, version: '1', addresses, credentialFile, ...options }
    const [program, script] =
      language === 'node'
        ? [process.execPath, 'node-instance.mjs']
        : [programPath('Python'), 'python_instance.py']
    // A script in `test` would find the manifest of that package, which does not export `ringset`.
    const words =
      language === 'node'
        ? ['--input-type=module', '-e', readFileSync(join(folder, script), 'utf8'), '-']
        : [join(folder, script)]
    this.#child = spawn(program, [...words, JSON.stringify(given)], {
      cwd: root,
      env: pythonEnv,
      stdio: ['ignore', 'pipe', 'inherit']
    })
    onTestFinished(() => this.stop('SIGKILL').then(() => {}))
    createInterface({ input: this.#child.stdout! }).on('line', line => {
      const { ran, start } = JSON.parse(line)
      if (start === undefined) this.ran.push(ran)
      else this.#start = start
    })
  }

  /** Resolves with `ok`, or with the error code of `serve`. */
  started(): Promise<string> {
    return eventually('an instance starts', timeoutMs, () => this.#start)
  }

  /** Releases the handlers whose data includes `waits`. */
  release(): void {
    this.#child.kill('SIGUSR2')
  }

  /** Resolves with the exit code. */
  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<number | null> {
    if (this.#child.kill(signal)) await once(this.#child, 'close')
    return this.#child.exitCode
  }
}

/** The result of a handler, or what an application sees of an error. */
export interface Answer {
  // biome-ignore lint/suspicious/noExplicitAny: the tests examine JSON.
  readonly result?: any
  readonly code?: string
  readonly reason?: string | undefined
  readonly text?: string
}

export interface Caller {
  readonly uid: string
  readonly deviceId: string
  request(name: string, data: object, key?: string, timeoutMs?: number): Promise<Answer>
}

export async function sdkCaller(stage: Stage, uid: string): Promise<Caller> {
  const client = stage.cluster.client(uid)
  onTestFinished(() => client.close())
  await client.connect()
  return {
    uid,
    deviceId: client.deviceId,
    request: (name, data, key, limitMs = timeoutMs) =>
      client.request(name, data, { key, timeoutMs: limitMs }).then(
        result => ({ result }),
        ({ code, facts, message }: RingsetError) => {
          return { code, reason: facts.reason as string | undefined, text: message }
        }
      )
  }
}

/** It retries a request only if that has a key, as docs/build/handlers.md says. */
export function httpCaller(stage: Stage, uid: string): Caller {
  const { httpPort, token } = stage.setupOf(uid)
  const request: Caller['request'] = async (name, data, key, limitMs = timeoutMs) => {
    const headers = { authorization: `Bearer ${token()}`, ...(key && { 'idempotency-key': key }) }
    const body = JSON.stringify({ device: 'd', name, data, timeoutMs: limitMs })
    const options = { method: 'POST', headers, body }
    const { result, code, reason, detail, retry } = await fetch(
      `http://127.0.0.1:${httpPort}/v1/request`,
      options
    )
      .then(response => response.json() as Promise<Answer & { detail?: string; retry?: boolean }>)
      .catch(() => ({ code: 'no answer', retry: true }) as Answer & { retry: true; detail?: '' })
    if (retry && key) return await pause(200).then(() => request(name, data, key, limitMs))
    return code === undefined ? { result } : { code, reason, text: detail ?? '' }
  }
  return { uid, deviceId: 'http:d', request }
}

/** The data of a request, with an id by which its runs are counted. */
export const dataWith = (fields: object = {}) => ({ id: randomUUID(), ...fields })
