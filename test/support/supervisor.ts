import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { builtProgram } from './test-cluster.ts'

/** Runs nodes as systemd does with `Restart=on-failure`. Their logs are `ID.log` in the folder. */
export class Supervisor {
  /** For example `m1 75`, for each process that has exited unexpectedly. */
  readonly exits: string[] = []
  readonly #data: string
  readonly #children = new Map<string, ChildProcess>()

  constructor(data: string) {
    this.#data = data
  }

  start(id: string, configFile: string): void {
    const words = [builtProgram, 'node', 'run', id, '-c', configFile, '--data', this.#data]
    const log = openSync(join(this.#data, `${id}.log`), 'a')
    const child = spawn(process.execPath, words, { stdio: ['ignore', log, log] })
    closeSync(log)
    this.#children.set(id, child)
    child.once('exit', code => {
      if (this.#children.get(id) !== child) return
      this.#children.delete(id)
      this.exits.push(`${id} ${code}`)
      if (code !== 0) this.start(id, configFile)
    })
  }

  /** SIGKILL without a restart. Default: all nodes. */
  async kill(ids = [...this.#children.keys()]): Promise<void> {
    const ended = ids.map(id => {
      const child = this.#children.get(id)!
      this.#children.delete(id)
      child.kill('SIGKILL')
      return once(child, 'exit')
    })
    await Promise.all(ended)
  }
}
