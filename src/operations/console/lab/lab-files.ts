import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import type { DataFolder } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { programArguments } from '../../launch/entry.ts'
import { holderLives, tryLock } from '../../launch/launch-lock.ts'
import type { LabCommand } from '../api/actions.ts'
import type { LabState } from '../api/console-api.ts'

export const idleLab: LabState = {
  traffic: 'off',
  expiredAtMs: null,
  acked: 0,
  checked: { messages: 0, lost: 0, duplicated: 0, unknown: 0 },
  failed: 0,
  findings: [],
  waits: [],
  incidents: [],
  faults: {}
}

/** Commands queued for the lab. At the limit: `OVERLOADED`. */
const commandsMax = 32
/** A command that no process has picked up within this time is dropped. */
const commandLifetimeMs = 30_000

/**
 * The files through which all entry points of a local cluster reach the lab. The lab is a separate
 * process, so it keeps running when any node is killed.
 */
export class LabFiles {
  readonly #folder: DataFolder
  readonly #lock: string
  readonly #state: string
  readonly #commands: string

  constructor(folder: DataFolder) {
    this.#folder = folder
    this.#lock = join(folder.labFolder, 'lock')
    this.#state = join(folder.labFolder, 'state.json')
    this.#commands = join(folder.labFolder, 'orders')
  }

  /** If no lab process is running, returns the final state of the previous process. */
  state(): LabState {
    return this.#isRunning() ? this.#published() : this.finalState()
  }

  /** The results of a lab process that has ended. The messages it did not check are unknown. */
  finalState(): LabState {
    const state = this.#published()
    const { acked, checked } = state
    const unchecked = { ...idleLab.checked, unknown: acked - checked.messages - checked.unknown }
    return {
      ...state,
      traffic: 'off',
      faults: {},
      checked: { ...checked, unknown: checked.unknown + unchecked.unknown },
      incidents: state.incidents.map(incident =>
        incident.longestWaitMs === null
          ? incident
          : { ...incident, checked: incident.checked ?? unchecked }
      )
    }
  }

  /**
   * Submits a command, and starts the lab process if necessary. Throws OVERLOADED.
   * @param delayMs how long the lab must wait before it picks up the command.
   */
  submit(command: LabCommand, delayMs: number): void {
    mkdirSync(this.#commands, { recursive: true, mode: 0o700 })
    if (this.#waiting().length >= commandsMax) {
      throw new RingsetError('OVERLOADED', 'the lab has not processed the previous commands yet')
    }
    const name = `${Date.now() + delayMs}-${randomBytes(4).toString('hex')}`
    this.#write(join(this.#commands, name), command)
    if (this.#isRunning()) return
    const output = openSync(join(this.#folder.labFolder, 'lab.log'), 'a', 0o600)
    const words = [...programArguments(), 'chaos', 'lab', '--data', this.#folder.root]
    const child = spawn(process.execPath, words, {
      detached: true,
      stdio: ['ignore', output, output]
    })
    child.on('error', () => {}).unref()
    closeSync(output)
  }

  /** Acquires the lab lock. Returns false if another process holds it. */
  lock(): boolean {
    mkdirSync(this.#commands, { recursive: true, mode: 0o700 })
    // Try twice, because the first attempt may only remove a dead process's lock.
    return tryLock(this.#lock) || tryLock(this.#lock)
  }

  /** Returns whether a command has arrived that no process will pick up. */
  unlock(): boolean {
    rmSync(this.#lock, { force: true })
    return this.#waiting().length > 0
  }

  takeCommands(): LabCommand[] {
    const nowMs = Date.now()
    const due = this.#waiting().filter(name => Number.parseInt(name, 10) <= nowMs)
    return due.flatMap(name => {
      const command = parseJson<LabCommand>(textOf(join(this.#commands, name)))
      rmSync(join(this.#commands, name), { force: true })
      return command && nowMs - Number.parseInt(name, 10) < commandLifetimeMs ? command : []
    })
  }

  publish(state: LabState): void {
    this.#write(this.#state, state)
  }

  remove(): void {
    rmSync(this.#folder.labFolder, { recursive: true, force: true })
  }

  #published(): LabState {
    const state = parseJson<LabState>(textOf(this.#state)) ?? idleLab
    // The file of an earlier release lacks some counts.
    return { ...idleLab, ...state, checked: { ...idleLab.checked, ...state.checked } }
  }

  #waiting(): string[] {
    return readdirSync(this.#commands).sort()
  }

  #isRunning(): boolean {
    return holderLives(textOf(this.#lock) ?? '')
  }

  /**
   * Writes atomically. Unlike `replaceFile`, it skips the fsync, which would slow down the nodes
   * that share this disk.
   */
  #write(path: string, value: object): void {
    const draft = join(this.#folder.labFolder, `draft-${process.pid}`)
    writeFileSync(draft, JSON.stringify(value), { mode: 0o600 })
    renameSync(draft, path)
  }
}
