import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { buildSync } from 'esbuild'
import { reactNativeBundle } from '../../../cmd/packaging/build-react-native.ts'
import { bundledScript } from '../../support/bundled-script.ts'
import { ClientPages } from '../../support/client-page.ts'
import { credentialText } from '../../support/credentials.ts'
import { compileDart } from '../../support/dart.ts'
import { programPath } from '../../support/programs.ts'
import { pythonEnv } from '../../support/python.ts'
import { certificate } from './hostile-server.ts'
import type { ClientCase } from './scenario.ts'

export interface DriverEvents {
  /** See `Report`. The last call of each case is `close`. */
  onAttempt(seed: number, call: string, outcome: string): void
  onUncaught(text: string): void
}

/** A program that runs many clients of one SDK at once. */
export interface Driver {
  start(clientCase: ClientCase): void
  stop(): Promise<unknown>
}

/** @param clockFactor how much faster than real time the timers of the clients run. */
export type StartDriver = (events: DriverEvents, clockFactor: number) => Promise<Driver>

const here = (name: string): string => join(import.meta.dirname, name)

/**
 * The process reads one case from each line, and prints the arguments of `onAttempt` as lines of
 * JSON. Its exit and any output on standard error count as uncaught errors.
 */
function startProcess(events: DriverEvents, child: ChildProcessWithoutNullStreams): Driver {
  const closed = once(child, 'close')
  createInterface({ input: child.stdout }).on('line', line =>
    events.onAttempt(...(JSON.parse(line) as [number, string, string]))
  )
  child.stdin.on('error', () => {})
  child.stderr.on('data', text => events.onUncaught(`${text}`))
  child.on('close', code => child.killed || events.onUncaught(`exit code ${code}`))
  return {
    start: clientCase => void child.stdin.write(`${JSON.stringify(clientCase)}\n`),
    stop() {
      child.kill('SIGKILL')
      return closed
    }
  }
}

/** It is in the temporary folder of the run, which is removed at its end. */
function temporaryFile(text: string): string {
  const file = join(mkdtempSync(join(tmpdir(), 'ringset-fuzz-')), 'file')
  writeFileSync(file, text, { mode: 0o600 })
  return file
}

const credentialFile = temporaryFile(await credentialText('backend', 'orders'))
const nativeFile = temporaryFile((await reactNativeBundle()).code)
const nodeDriver = await bundledScript('test/fuzz/clients/node-driver.ts')

export function inNode(scenario: 'node' | 'native' | 'backend'): StartDriver {
  return async (events, clockFactor) => {
    const words = [nodeDriver, scenario, `${clockFactor}`, credentialFile, nativeFile]
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: certificate.certificate }
    return startProcess(events, spawn(process.execPath, words, { env }))
  }
}

export const inPython: StartDriver = async events => {
  const words = [here('python_driver.py'), credentialFile]
  return startProcess(events, spawn(programPath('Python'), words, { env: pythonEnv }))
}

export const inDart: StartDriver = async (events, clockFactor) => {
  const program = await compileDart('kernel', 'test/fuzz_driver.dart')
  const words = [program, `${clockFactor}`, certificate.certificate, temporaryFile('')]
  return startProcess(events, spawn(programPath('Dart'), words))
}

export const inBrowser: StartDriver = async (events, clockFactor) => {
  const pages = await ClientPages.start('--ignore-certificate-errors')
  const page = await pages.open(await pages.profile())
  const bundle = { entryPoints: [here('scenario.ts')], bundle: true, globalName: 'scenario' }
  await page.addScriptTag({ content: buildSync({ ...bundle, write: false }).outputFiles[0]!.text })
  await page.exposeFunction('onAttempt', events.onAttempt)
  await page.evaluate(`scenario.speedUpClock(${clockFactor})`)
  page.on('pageerror', error => events.onUncaught(error.stack || `${error}`))
  return {
    start(clientCase) {
      const report = `(...attempt) => onAttempt(${clientCase.seed}, ...attempt)`
      const values = `${JSON.stringify(clientCase)}, ${report}, { store: '${clientCase.seed}' }`
      page.evaluate(`void scenario.runClient(sdk, ${values})`).catch(events.onUncaught)
    },
    stop: () => pages.close()
  }
}
