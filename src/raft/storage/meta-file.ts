import {
  closeSync,
  constants,
  fdatasync,
  fdatasyncSync,
  fsyncSync,
  openSync,
  readSync,
  write,
  writeSync
} from 'node:fs'
import { dirname } from 'node:path'
import { crc32 } from 'node:zlib'
import { assert, RingsetError } from '@ringset/base'
import { pack } from 'msgpackr/pack'
import { unpack } from 'msgpackr/unpack'
import type { Identity } from './rows/state-rows.ts'

/**
 * A small file beside the database. It records what the node must know even when the database is
 * damaged or missing: its identity, the terms and votes of its groups, and how far the database was
 * durable. Two blocks are written alternately, so after a torn write the other block is intact.
 */
export interface MetaState {
  readonly identity: Identity
  /**
   * Sequence of a batch known to be durable: a database that ends before this batch has lost data.
   */
  watermark: number
  /** Set if LevelDB's files were found damaged at runtime. They must not be opened again. */
  databaseDamaged: boolean
  readonly groups: Map<string, RaftGroupMeta>
}

export interface RaftGroupMeta {
  readonly term: number
  readonly vote: number
  /** Set if a row was found damaged at runtime. The group's rows must not be reused. */
  readonly rowsDamaged: boolean
  /** True until a leader has healed the group. */
  readonly quarantined: boolean
}

const sound: RaftGroupMeta = { term: 0, vote: 0, rowsDamaged: false, quarantined: false }

const blockBytes = 64 * 1024
/**
 * The size of a block's header: magic u32, version u48, size u32, CRC-32 of the block with this
 * field zeroed.
 */
const headerBytes = 18
const checksumAt = 14
const magic = 0x52534d31

export type MetaFound = { state: MetaState; version: number } | 'absent' | 'damaged'

/** Reads the newest valid block. Throws FORMAT_TOO_OLD if it has an earlier encoding. */
export function readMetaFile(path: string): MetaFound {
  let file: number
  try {
    file = openSync(path, 'r')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 'absent'
    throw error
  }
  try {
    const bytes = Buffer.alloc(2 * blockBytes)
    readSync(file, bytes, 0, bytes.length, 0)
    const blocks = [decodeBlock(bytes, 0), decodeBlock(bytes, blockBytes)]
    const best = blocks
      .filter(block => block !== undefined)
      .sort((a, b) => b.version - a.version)
      .at(0)
    return best ?? 'damaged'
  } finally {
    closeSync(file)
  }
}

export class MetaFile {
  readonly state: MetaState
  readonly #file: number
  readonly #fail: (error: Error) => void
  #version: number
  #writing = false
  #waiting: (() => void)[] = []
  #idle: (() => void)[] = []

  /**
   * Writes both blocks durably before it returns, and creates the file if necessary.
   * @param fail called when a write fails. It must stop the process.
   */
  constructor(path: string, state: MetaState, version: number, fail: (error: Error) => void) {
    this.state = state
    this.#version = version
    this.#fail = fail
    this.#file = openSync(path, openFlags, 0o600)
    this.writeNow()
    this.writeNow()
    const directory = openSync(dirname(path), 'r')
    fsyncSync(directory)
    closeSync(directory)
  }

  /**
   * Stores the term and vote. Returns true if they changed, in which case `write` must complete
   * before they are used.
   */
  setVote(group: string, term: number, vote: number): boolean {
    const known = this.state.groups.get(group)
    if (known?.term === term && known.vote === vote) return false
    this.state.groups.set(group, { ...sound, ...known, term, vote })
    return true
  }

  /** Sets a group's quarantine flag. The change becomes durable with the next write. */
  setQuarantined(group: string, quarantined: boolean): void {
    const known = this.state.groups.get(group)
    this.state.groups.set(group, { ...sound, ...known, quarantined })
  }

  /** The change is durable on return, because the process stops right afterwards. */
  markRowsDamaged(group: string): void {
    const known = this.state.groups.get(group)
    this.state.groups.set(group, { ...sound, ...known, rowsDamaged: true })
    this.writeNow()
  }

  /** Marks the database as damaged. As with `markRowsDamaged`, the change is durable on return. */
  markDatabaseDamaged(): void {
    this.state.databaseDamaged = true
    this.writeNow()
  }

  /** Records that the damaged data has been discarded. Becomes durable with the next write. */
  clearDamaged(): void {
    this.state.databaseDamaged = false
    for (const [name, group] of this.state.groups) {
      if (group.rowsDamaged) this.state.groups.set(name, { ...group, rowsDamaged: false })
    }
  }

  /** Calls `done` once everything set before the call is durable. */
  write(done: () => void): void {
    this.#waiting.push(done)
    if (!this.#writing) this.#writeNext()
  }

  /** Like `write`, but synchronous. Used at shutdown. */
  writeNow(): void {
    const block = this.#encode()
    writeSync(this.#file, block, 0, block.length, this.#offset())
    fdatasyncSync(this.#file)
  }

  /**
   * Closes the file once the current write finishes. Otherwise its descriptor might be reused for
   * another file.
   */
  async close(): Promise<void> {
    this.#waiting = []
    if (this.#writing) await new Promise<void>(resolve => this.#idle.push(resolve))
    closeSync(this.#file)
  }

  #writeNext(): void {
    const served = this.#waiting
    this.#waiting = []
    this.#writing = true
    const block = this.#encode()
    write(this.#file, block, 0, block.length, this.#offset(), (writeError, written) => {
      if (writeError || written !== block.length) {
        return this.#failed(writeError ?? new Error('short write to the meta file'))
      }
      fdatasync(this.#file, syncError => {
        if (syncError) return this.#failed(syncError)
        for (const done of served) done()
        this.#writing = false
        if (this.#waiting.length > 0) this.#writeNext()
        else for (const resolve of this.#idle.splice(0)) resolve()
      })
    })
  }

  #failed(error: Error): void {
    this.#writing = false
    for (const resolve of this.#idle.splice(0)) resolve()
    this.#fail(error)
  }

  #offset(): number {
    return (this.#version % 2) * blockBytes
  }

  #encode(): Buffer {
    this.#version++
    const body = pack({ ...this.state, groups: [...this.state.groups] })
    const block = Buffer.alloc(headerBytes + body.length)
    assert(block.length <= blockBytes, 'the meta file has room for all groups', {
      size: block.length
    })
    block.writeUInt32BE(magic, 0)
    block.writeUIntBE(this.#version, 4, 6)
    block.writeUInt32BE(block.length, 10)
    block.set(body, headerBytes)
    block.writeUInt32BE(crc32(block), checksumAt)
    return block
  }
}

const openFlags = constants.O_RDWR | constants.O_CREAT

function decodeBlock(
  bytes: Buffer,
  offset: number
): { state: MetaState; version: number } | undefined {
  if (bytes.readUInt32BE(offset) !== magic) return undefined
  const version = bytes.readUIntBE(offset + 4, 6)
  const sizeBytes = bytes.readUInt32BE(offset + 10)
  if (sizeBytes < headerBytes || sizeBytes > blockBytes) return undefined
  const block = Buffer.from(bytes.subarray(offset, offset + sizeBytes))
  const checksum = block.readUInt32BE(checksumAt)
  block.writeUInt32BE(0, checksumAt)
  if (crc32(block) !== checksum) return undefined
  try {
    const state = unpack(block.subarray(headerBytes))
    return { state: { ...state, groups: new Map(state.groups) }, version }
  } catch (error) {
    // The checksum matches, so this is not damage: nothing may be repaired or replaced.
    const text = 'the meta file does not match the version in the `format` file'
    throw new RingsetError('FORMAT_TOO_OLD', text, {}, error)
  }
}
