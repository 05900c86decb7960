import type { RoleEnv } from '@ringset/protocol'

/** Where an arbiter runs. */
interface Place {
  readonly nodeId: string
  readonly address: string
}

/** This arbiter's entry in the newest routing table of its node. */
export class Listing {
  readonly #env: RoleEnv
  readonly #replicaId: number
  #isRemovalLogged = false

  constructor(env: RoleEnv, replicaId: number) {
    this.#env = env
    this.#replicaId = replicaId
  }

  /** Whether the table contains the arbiter with this number; true while no table is known. */
  has(replicaId: number): boolean {
    const { table } = this.#env.table()
    return table?.arbiters.some(entry => entry.replicaId === replicaId) ?? true
  }

  /** Whether the table lists a different node or address for this arbiter. */
  hasMoved({ nodeId, address }: Place): boolean {
    const entry = this.#env.table().table?.arbiters.find(one => one.replicaId === this.#replicaId)
    return entry !== undefined && (entry.nodeId !== nodeId || entry.address !== address)
  }

  /** Logs this arbiter's removal once. An arbiter at term 0 is new and has yet to be added. */
  noticeRemoval(term: number): void {
    if (this.#isRemovalLogged || term === 0) return
    this.#isRemovalLogged = true
    this.#env.log.warn('replica_removed', { replicaId: this.#replicaId, term })
  }
}
