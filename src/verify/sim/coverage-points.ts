/**
 * Rare conditions that a simulation must reach to be useful. Each is detected from outside, from
 * sent packets, logs, writes and elections.
 */
export const coveragePoints = [
  // Raft
  'leader deposed with an uncommitted tail',
  'leader elected with an uncommitted tail',
  'uncommitted tail overwritten',
  'two replicas believe that they lead',
  'leader stepped down in its own term',
  'leadership handed over',
  'term without a leader',
  'message repeated late',
  'writes lost with a process',
  'snapshot installed',
  'replicas compared',
  'snapshot sent while the log is trimmed',
  'install interrupted by a crash',
  'install resumed',
  'quarantined replica healed',
  'older copy of a replica noticed',
  // Members
  'joint change completed',
  'leader changed in joint state',
  'learner promoted',
  'learner promoted while it lags',
  'new replica promoted',
  'replica left the table',
  'leader voted out',
  'change refused as unsafe',
  'removed replica still campaigns',
  'group went on with a majority',
  // Slots
  'slot sent on its way',
  'slot pinned',
  'tenant pinned',
  'tenant added',
  'tenant placed',
  'tenant removed',
  'split slot moved',
  'set added',
  'set removed',
  'slot moved',
  'handover compared',
  'slot unsealed',
  'arrival of a slot called off',
  // Rollbacks
  'set rolled back',
  'outdated set fenced',
  'outdated set served in isolation',
  'nodes rolled back to one moment',
  'nodes rolled back to several moments',
  'group stopped: diverged',
  'group stopped: outdated',
  'group stopped: minority',
  'newest disks put back',
  'newest disks put back too late',
  'history chosen by the operator',
  'arbiters resumed',
  'set resumed',
  'conflicting copy dropped',
  'slot returned to its data',
  'backup restored',
  'idle branch discarded',
  'restored cluster took over',
  // Routers
  'proposal dropped by a leader change',
  'late repeat answered as before',
  'late repeat refused as too old',
  'duplicate answered after a leader change',
  'channel batch sent again',
  'channel resumed after both leaders changed',
  'sequence range given up',
  // Presence
  'gateway drained',
  'zone drained',
  'zone undrained',
  'gateway left as it was cut off',
  'transfer expired while it ran',
  'presence healed after transfer loss',
  'late register fenced',
  'late unregister fenced',
  'delivery for an earlier life of a transfer',
  // Devices and tables
  'device asked for a gap',
  'position of a device was unknown',
  'push repeated',
  'history read from a copy',
  'signal received',
  'group changed',
  'summary received',
  'room message received',
  'listener told that it left a room',
  'contact seen online',
  'user hidden',
  'banned user refused',
  'ban moved with its slot',
  'user kicked',
  'token renewed',
  'token expired',
  'router behind its asker',
  'packet of an unknown kind refused',
  'table adopted from a client'
] as const
export type CoveragePoint = (typeof coveragePoints)[number]

/** Counts how often one or more runs reached each situation. */
export class Coverage {
  readonly #counts = new Map<CoveragePoint, number>()

  hit(mark: CoveragePoint, times = 1): void {
    this.#counts.set(mark, (this.#counts.get(mark) ?? 0) + times)
  }

  /** Adds the counts of another run. */
  add(counts: Readonly<Partial<Record<CoveragePoint, number>>>): void {
    for (const mark of coveragePoints) {
      const times = counts[mark]
      if (times !== undefined) this.hit(mark, times)
    }
  }

  /** The counts of the coverage points that were reached, in the order of `coveragePoints`. */
  get counts(): Readonly<Partial<Record<CoveragePoint, number>>> {
    const hit = coveragePoints.filter(mark => this.#counts.has(mark))
    return Object.fromEntries(hit.map(mark => [mark, this.#counts.get(mark)]))
  }

  get missing(): readonly CoveragePoint[] {
    return coveragePoints.filter(mark => !this.#counts.has(mark))
  }
}
