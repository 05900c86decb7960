import { existsSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { statOf } from '@ringset/control/machine'
import { eventually } from '../support/eventually.ts'

export interface Memory {
  /** Reachable streams of any kind. */
  readonly streams: number
  /** The size of the heap and buffers after a garbage collection. */
  readonly sizeBytes: number
  /** The open connections that it has accepted: the local port, and the address of the client. */
  readonly accepted: readonly { readonly port: number; readonly from?: string }[]
}

/** The states of a socket that accepts data from any address, in the tables of /proc. */
const listeningStates = { tcp: '0A', tcp6: '0A', udp: '07', udp6: '07' }
const timeWaitState = '06'
/** The number of these files depends on the stored data. */
const databaseFile = /\/(\d+\.(ldb|log|sst)|MANIFEST-\d+)( \(deleted\))?$/

/** A process with `memory-probe.mjs`, as Linux sees it. */
export class WatchedProcess {
  readonly name: string
  readonly pid: number
  readonly #folder: string
  readonly #logFiles: readonly string[]

  /** @param folder its RINGSET_PROBE_FOLDER. */
  constructor(name: string, pid: number, folder: string, logFiles: readonly string[]) {
    this.name = name
    this.pid = pid
    this.#folder = folder
    this.#logFiles = logFiles
  }

  get isAlive(): boolean {
    return !'ZX'.includes(statOf(this.pid)?.state ?? 'X')
  }

  get log(): string {
    return this.#logFiles.map(file => (existsSync(file) ? readFileSync(file, 'utf8') : '')).join('')
  }

  /** Its open sockets and files. */
  descriptors(): string[] {
    const folder = `/proc/${this.pid}/fd`
    return readdirSync(folder).flatMap(name => {
      try {
        const target = readlinkSync(join(folder, name))
        return /^(socket:|\/(?!dev\/))/.test(target) && !databaseFile.test(target) ? [target] : []
      } catch {
        // The process has just closed it.
        return []
      }
    })
  }

  /** Its TCP and UDP sockets that the kernel still lists. A reset one is not among them. */
  sockets(): { name: string; port: number; remotePort: number; isListening: boolean }[] {
    const own = new Set(this.descriptors())
    const portOf = (address = '') => Number.parseInt(address.split(':')[1]!, 16)
    return Object.entries(listeningStates).flatMap(([table, state]) => {
      const file = `/proc/${this.pid}/net/${table}`
      const rows = existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : []
      // The cases leave thousands of rows in the state TIME_WAIT, which no process owns.
      return rows
        .filter(row => !row.includes(` ${timeWaitState} `))
        .map(row => row.trim().split(/\s+/))
        .filter(fields => own.has(`socket:[${fields[9]}]`))
        .map(fields => ({
          name: `socket:[${fields[9]}]`,
          port: portOf(fields[1]),
          remotePort: portOf(fields[2]),
          isListening: fields[3] === state
        }))
    })
  }

  async memory(): Promise<Memory> {
    const file = join(this.#folder, `memory-${this.pid}.json`)
    rmSync(file, { force: true })
    process.kill(this.pid, 'SIGUSR2')
    await eventually(`the ${this.name} reports its memory`, 120_000, () => existsSync(file))
    return JSON.parse(readFileSync(file, 'utf8'))
  }
}
