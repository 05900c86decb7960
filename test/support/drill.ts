import { type ChildProcess, spawn } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync
} from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { allPids, commandLineOf } from '@ringset/control/machine'
import { testSeed } from './seed.ts'
import { builtProgram } from './test-cluster.ts'

/** A drill with its temporary files in a folder of the test. */
export class Drill {
  readonly folder = mkdtempSync(join(tmpdir(), 'ringset-drill-'))
  readonly temporary = join(this.folder, 'tmp')
  readonly report = join(this.folder, 'report')
  readonly seed = testSeed(5)
  readonly #child: ChildProcess
  readonly ended: Promise<number | null>
  output = ''
  progress = ''
  #onProgress: () => void = () => {}

  /** @param scenario a name, or the content of a file. */
  constructor(scenario: string, ...more: readonly string[]) {
    mkdirSync(this.temporary)
    const file = join(this.folder, 'scenario.yaml')
    const named = !scenario.includes('\n')
    if (!named) writeFileSync(file, scenario)
    const what = ['chaos', 'run', named ? scenario : file, '--json', ...more]
    const words = [...what, '--seed', `${this.seed}`, '--report', this.report]
    this.#child = spawn(process.execPath, [builtProgram, ...words], {
      env: { ...process.env, TMPDIR: this.temporary },
      stdio: ['ignore', 'pipe', 'pipe']
    })
    this.#child.stdout!.on('data', data => {
      this.output += data
    })
    this.#child.stderr!.on('data', data => {
      this.progress += data
      this.#onProgress()
    })
    this.ended = new Promise(resolve => this.#child.once('close', resolve))
  }

  /** Resolves when the drill has printed `text`. */
  said(text: string): Promise<void> {
    return new Promise(resolve => {
      this.#onProgress = () => {
        if (this.progress.includes(text)) resolve()
      }
      this.#onProgress()
    })
  }

  interrupt(): void {
    this.#child.kill('SIGINT')
  }

  /** All ports of the cluster. Its configuration must still exist. */
  ports(): number[] {
    const [cluster = ''] = readdirSync(this.temporary)
    const file = join(this.temporary, cluster, 'config.yaml')
    const text = existsSync(file) ? readFileSync(file, 'utf8') : ''
    return [...text.matchAll(/Port": (\d+)/g)].map(([, port]) => Number(port))
  }

  /** Process id → command line, for processes that use the drill's folder. */
  processes(): Map<number, string> {
    const found = new Map<number, string>()
    for (const pid of allPids()) {
      const line = commandLineOf(pid)?.join(' ')
      if (line?.includes(this.temporary)) found.set(pid, line)
    }
    return found
  }
}

/** The ports that have a listener. */
export async function taken(ports: readonly number[]): Promise<number[]> {
  const tries = ports.map(
    port =>
      new Promise<number[]>(resolve => {
        const server = createServer()
        server.once('error', () => resolve([port]))
        server.listen(port, '127.0.0.1', () => server.close(() => resolve([])))
      })
  )
  return (await Promise.all(tries)).flat()
}
