import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import { root } from '../tidy/files.ts'
import { programPath } from './programs.ts'

let copy: Promise<string> | undefined

/** The tools write their caches and settings into the copy, and send no analytics. */
const envIn = (folder: string) => ({
  ...process.env,
  HOME: folder,
  PUB_CACHE: join(folder, 'cache'),
  CI: 'true'
})

async function runIn(folder: string, words: readonly string[], env = {}): Promise<string> {
  const options = { cwd: join(folder, 'ringset'), env: { ...envIn(folder), ...env } }
  const dart = programPath('Dart')
  try {
    return (await promisify(execFile)(dart, words, options)).stdout
  } catch (error) {
    const { stdout, stderr } = error as { stdout?: string; stderr?: string }
    throw new Error(`dart ${words.join(' ')} has failed:\n${stdout}${stderr}`, { cause: error })
  }
}

/** A copy of the package in the temporary folder of the run, which is removed at its end. */
function copied(): Promise<string> {
  copy ??= (async () => {
    if (process.platform === 'linux') programPath('the library of SQLite')
    const folder = mkdtempSync(join(tmpdir(), 'ringset-dart-'))
    cpSync(join(root, 'src/sdk/dart'), join(folder, 'ringset'), { recursive: true })
    await runIn(folder, ['pub', 'get', '--offline'])
    return folder
  })()
  return copy
}

/** Runs `dart` in a copy of the package. Resolves with its output, and rejects if it fails. */
export async function dart(words: readonly string[], env = {}): Promise<string> {
  return await runIn(await copied(), words, env)
}

const compiled = new Map<string, Promise<string>>()

/** Compiles a program of the package once, and returns the path of the result. */
export function compileDart(form: 'exe' | 'kernel' | 'js', source: string): Promise<string> {
  const compile = async (): Promise<string> => {
    const output = join(await copied(), `${source.replaceAll(/\W/g, '-')}.${form}`)
    if (!existsSync(output)) await dart(['compile', form, source, '--output', output])
    return output
  }
  if (!compiled.has(form + source)) compiled.set(form + source, compile())
  return compiled.get(form + source)!
}

/** A process of test/driver.dart of the package. */
export interface DartDriver {
  /** Sends a command after the earlier ones. Rejects with an error that has its `code`. */
  run<T = void>(command: { readonly do: string; readonly [field: string]: unknown }): Promise<T>
  /** Closes the client. */
  stop(): Promise<void>
  kill(): Promise<void>
}

/** @param onEvent receives the lines that are not answers. */
export async function startDartDriver(onEvent: (event: never) => void): Promise<DartDriver> {
  const program = await compileDart('kernel', 'test/driver.dart')
  const env = envIn(await copied())
  const child = spawn(programPath('Dart'), [program], { env, stdio: ['pipe', 'pipe', 'inherit'] })
  const closed = once(child, 'close')
  const waiting: ((answer: { code?: string; result?: unknown }) => void)[] = []
  child.stdin.on('error', () => {})
  void (async () => {
    for await (const line of createInterface({ input: child.stdout })) {
      const value = JSON.parse(line)
      if ('type' in value) onEvent(value as never)
      else waiting.shift()!(value)
      // The caller of a command continues before the next event is reported.
      await setImmediate()
    }
    for (const answer of waiting.splice(0)) answer({ code: 'the process has exited' })
  })()
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL')
    await closed
  }
  return {
    async run<T>(command: object) {
      child.stdin.write(`${JSON.stringify(command)}\n`)
      const answer = await new Promise<Parameters<(typeof waiting)[0]>[0]>(done =>
        waiting.push(done)
      )
      if (answer.code !== undefined) throw Object.assign(new Error(JSON.stringify(answer)), answer)
      return answer.result as T
    },
    async stop() {
      if (waiting.length > 0) return await kill()
      child.stdin.end()
      await closed
    },
    kill
  }
}
