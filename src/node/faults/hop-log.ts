import { appendFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { preciseWallMs } from '@ringset/net'
import type { Packet } from '@ringset/protocol/packets'
import { hopFolderVariable, messageHops } from '@ringset/protocol/server'

/** The size limit of the file, enough for about 250,000 hops. Later hops are not recorded. */
const fileMaxBytes = 64 * 1_024 * 1_024

/**
 * Writes the hops of all messages to a file, in the temporary cluster of a drill. Hops are flushed
 * at the end of each event loop turn, so a killed process loses only the last turn's hops.
 */
export class HopLog {
  readonly #node: string
  readonly #file: string
  #leftBytes: number
  #pending = ''

  /**
   * Opens a node's hop log. Returns undefined unless a drill started this process and specified a
   * folder for the log.
   */
  static open(node: string): HopLog | undefined {
    const folder = process.env[hopFolderVariable]
    return folder ? new HopLog(node, join(folder, `${node}.jsonl`)) : undefined
  }

  private constructor(node: string, file: string) {
    this.#node = node
    this.#file = file
    this.#leftBytes = fileMaxBytes - (statSync(file, { throwIfNoEntry: false })?.size ?? 0)
  }

  received(to: string, from: string, packet: Packet): void {
    if (this.#leftBytes <= 0) return
    for (const hop of messageHops({ atMs: preciseWallMs(), node: this.#node, from, to }, packet)) {
      if (this.#pending === '') setImmediate(() => this.#write())
      this.#pending += `${JSON.stringify(hop)}\n`
    }
  }

  #write(): void {
    try {
      // The newline terminates any partial line left by a killed process.
      appendFileSync(this.#file, `\n${this.#pending}`)
      this.#leftBytes -= this.#pending.length
    } catch {
      // Stop recording, but keep the node running, if the report folder is full or gone.
      this.#leftBytes = 0
    }
    this.#pending = ''
  }
}
