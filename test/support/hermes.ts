import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { toolModules } from '@ringset/tools/installed.ts'
import { WebSocket } from 'ws'
import { root } from '../tidy/files.ts'

const require = createRequire(`${toolModules}/`)

/** Transforms a script as Metro does, with the helpers of Babel inside it. */
function forHermes(code: string): string {
  const preset = [require('@react-native/babel-preset'), { enableBabelRuntime: false }]
  const options = { presets: [preset], filename: 'app.js', configFile: false, babelrc: false }
  const { transformSync } = require('@babel/core')
  return `(function () {${transformSync(code, { ...options, compact: true }).code}\n})()`
}

interface HostRequest {
  readonly url: string
  readonly id: number
  readonly headers: Record<string, string>
  readonly init: RequestInit
  readonly bytes?: number[]
}

/** Timers and the network for hermes-globals.js. */
class Host {
  readonly #reply: (id: number, value?: object) => void
  readonly #cancels = new Map<number, () => void>()
  readonly #sockets = new Map<number, WebSocket>()

  constructor(reply: (id: number, value?: object) => void) {
    this.#reply = reply
  }

  setTimeout(id: number, delayMs: number): void {
    const timer = setTimeout(() => this.#reply(id), delayMs)
    this.#cancels.set(id, () => clearTimeout(timer))
  }

  setInterval(id: number, delayMs: number): void {
    const timer = setInterval(() => this.#reply(id), delayMs)
    this.#cancels.set(id, () => clearInterval(timer))
  }

  connect(id: number, { url, headers }: HostRequest): void {
    const socket = new WebSocket(url, { headers }).on('error', () => {})
    for (const event of ['open', 'close']) socket.on(event, () => this.#reply(id, { event }))
    socket.on('message', (data: Buffer) => this.#reply(id, { event: 'message', bytes: [...data] }))
    this.#sockets.set(id, socket)
    this.#cancels.set(id, () => socket.close())
  }

  send(_: number, { id, bytes }: HostRequest): void {
    this.#sockets.get(id)!.send(Buffer.from(bytes!))
  }

  async fetch(id: number, { url, init, bytes }: HostRequest): Promise<void> {
    const controller = new AbortController()
    this.#cancels.set(id, () => controller.abort())
    try {
      const body = bytes ? Buffer.from(bytes) : null
      const response = await fetch(url, { ...init, body, signal: controller.signal })
      const head = { status: response.status, headers: Object.fromEntries(response.headers) }
      this.#reply(id, { ...head, bytes: [...new Uint8Array(await response.arrayBuffer())] })
    } catch (error) {
      this.#reply(id, { error: `${error}` })
    }
  }

  cancel(_: number, id: number): void {
    this.#cancels.get(id)?.()
  }

  close(): void {
    for (const cancel of this.#cancels.values()) cancel()
  }
}

/**
 * Runs an app with the built `ringset/react-native` in the engine Hermes, through its prompt.
 * Resolves with the result after a JSON round trip, and rejects with the output of the engine.
 * @param app the source of an async function that gets the SDK.
 */
export async function runInHermes(app: string): Promise<unknown> {
  const read = (path: string) => readFileSync(path, 'utf8')
  const scripts = [
    forHermes(read(join(root, 'test/support/hermes-globals.js'))),
    read(require.resolve('abort-controller/dist/abort-controller.umd.js')),
    forHermes(`const module = {};
      (() => {${read(join(root, 'dist/sdk/react-native.cjs'))}\n})();
      (${app})(module.exports).then(
        result => callHost('done', result), error => callHost('fail', error + error.stack))`)
  ]
  const system = process.platform === 'darwin' ? 'osx' : 'linux64'
  const engine = join(toolModules, `hermes-engine-cli/${system}-bin/hermes`)
  const child = spawn(engine, ['-w'], { timeout: 120_000 })
  const enter = (line: string) => child.stdin.write(`${line}\n`)
  const host = new Host((id, value) => enter(`fromHost(${id}, ${JSON.stringify(value)})`))
  const output: string[] = []
  child.stdin.on('error', () => {})
  child.stderr.on('data', text => output.push(`${text}`))
  try {
    return await new Promise((resolve, reject) => {
      const fail = (reason: unknown) => reject(new Error([reason, ...output].join('\n')))
      child.on('error', fail).on('close', () => fail('Hermes has ended'))
      createInterface(child.stdout).on('line', line => {
        const call = line.split('@@').slice(1).join('@@')
        if (call === '') return
        const [name, id, given] = JSON.parse(call)
        if (name === 'done') resolve(given)
        else if (name === 'fail') fail(given)
        else if (name === 'log') output.push(given)
        else host[name as 'cancel'](id, given)
      })
      for (const script of scripts) {
        const run = `(0, eval)(${JSON.stringify(script)})`
        enter(
          `try { void ${run} } catch (e) { print('@@' + JSON.stringify(['fail', 0, e.stack])) }`
        )
      }
    })
  } finally {
    host.close()
    child.kill()
  }
}
