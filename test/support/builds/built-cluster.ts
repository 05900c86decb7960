import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { parse, stringify } from 'yaml'

/** What processes have used, in all their threads. */
export interface Usage {
  readonly wakeups: number
  readonly cpuMs: number
}

interface Layout {
  readonly cluster: object
  readonly nodes: { peerPort: number; roles: { tcpPort?: number }[] }[]
}

/** A cluster of any build, operated through the command line of that build. It needs Linux. */
export class BuiltCluster {
  readonly #program: string
  readonly #folder = mkdtempSync(join(tmpdir(), 'ringset-builds-'))
  readonly #layout: Layout
  #pids: number[] = []

  /** @param layout the name of a file in cluster-configs, whose ports must be free. */
  constructor(build: string, layout: string, slotCount = 1_024) {
    this.#program = join(build, 'dist/bin/ringset.js')
    this.#layout = parse(readFileSync(join(build, `cluster-configs/${layout}.yaml`), 'utf8'))
    const cluster = { ...this.#layout.cluster, slotCount }
    const limits = { newConversationsPerHour: 0, connectionsPerSecondPerAddress: 100_000 }
    writeFileSync(
      join(this.#folder, 'cluster.yaml'),
      stringify({ ...this.#layout, cluster, limits })
    )
  }

  get peerAddresses(): string[] {
    return this.#layout.nodes.map(({ peerPort }) => `127.0.0.1:${peerPort}`)
  }

  get clientAddresses(): string[] {
    const ports = this.#layout.nodes.flatMap(({ roles }) =>
      roles.flatMap(role => role.tcpPort ?? [])
    )
    return ports.map(port => `tcp://127.0.0.1:${port}`)
  }

  secretOf(name: 'secret' | 'credential'): string {
    return readFileSync(join(this.#folder, '.ringset', name), 'utf8').trim()
  }

  async start(): Promise<void> {
    const { nodes } = JSON.parse(await this.run('up --detach --json --config cluster.yaml'))
    this.#pids = nodes.map(({ pid }: { pid: number }) => pid)
  }

  async stop(): Promise<void> {
    await this.run('down')
    rmSync(this.#folder, { recursive: true })
  }

  /** Returns the output of a command. Rejects if it fails. */
  async run(words: string): Promise<string> {
    const options = { cwd: this.#folder, maxBuffer: 2 ** 26 }
    const command = [this.#program, ...words.split(' ')]
    return (await promisify(execFile)(process.execPath, command, options)).stdout
  }

  async epoch(): Promise<number> {
    return Number(/"epoch":\s*(\d+)/.exec(await this.run('status --json'))![1])
  }

  /** Of the nodes with which the cluster has started. */
  usage(): Usage {
    const usage = { wakeups: 0, cpuMs: 0 }
    for (const pid of this.#pids) {
      for (const id of readdirSync(`/proc/${pid}/task`)) {
        const textOf = (file: string) => readFileSync(`/proc/${pid}/task/${id}/${file}`, 'utf8')
        usage.wakeups += Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(textOf('status'))![1])
        usage.cpuMs += Number(textOf('schedstat').split(' ')[0]) / 1e6
      }
    }
    return usage
  }
}
