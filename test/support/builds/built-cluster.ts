import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { waitUntil } from '@ringset/base/wait.ts'
import { ClusterControl } from '@ringset/control/interface/cluster-control.ts'
import { parse, stringify } from 'yaml'

/** Resource usage of processes, across all their threads. */
export interface Usage {
  readonly wakeups: number
  readonly cpuMs: number
}

interface Layout {
  readonly cluster: object
  readonly nodes: { peerPort: number; controlPort: number; roles: { tcpPort?: number }[] }[]
}

/** A cluster of any build, operated through the command line of that build. It needs Linux. */
export class BuiltCluster {
  readonly #program: string
  readonly #folder = mkdtempSync(join(tmpdir(), 'ringset-builds-'))
  readonly #layout: Layout
  readonly #threads = new Map<string, Usage>()
  #pids: number[] = []
  #control: ClusterControl | undefined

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
    this.#control?.close()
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

  /**
   * Waits until all replicas have deleted the data of slots that have moved away. From then on,
   * `usage` includes the nodes that were added.
   */
  async settle(): Promise<void> {
    const address = `127.0.0.1:${this.#layout.nodes[0]!.controlPort}`
    this.#control ??= await ClusterControl.discover(address, this.secretOf('credential'))
    const isIdle = async (): Promise<boolean> => {
      const { nodes } = await this.#control!.sample({ isBrief: true })
      const statuses = nodes.flatMap(({ status }) => status ?? [])
      this.#pids = statuses.map(({ pid }) => pid)
      return statuses.every(({ routers }) => routers.every(({ leaving }) => leaving === 0))
    }
    if (await waitUntil(isIdle, { intervalMs: 500, timeoutMs: 3_600_000 })) return
    throw new Error('the cluster has not deleted its moved slots within an hour')
  }

  /** Total usage of all nodes. For a node that has exited, its last reading is used. */
  usage(): Usage {
    for (const pid of this.#pids) {
      try {
        for (const id of readdirSync(`/proc/${pid}/task`)) this.#threads.set(id, usageOf(pid, id))
      } catch (error) {
        if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code!)) throw error
      }
    }
    return [...this.#threads.values()].reduce((a, b) => ({
      wakeups: a.wakeups + b.wakeups,
      cpuMs: a.cpuMs + b.cpuMs
    }))
  }
}

function usageOf(pid: number, thread: string): Usage {
  const textOf = (file: string) => readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8')
  return {
    wakeups: Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(textOf('status'))![1]),
    cpuMs: Number(textOf('schedstat').split(' ')[0]) / 1e6
  }
}
