import type { Machine } from '@ringset/control/config'

interface Replica {
  readonly host: string
  readonly group: string
}

/** Decides which machines host each group's replicas. Without sites, only load counts. */
export class Spread {
  readonly #machines: readonly Machine[]
  readonly #added: readonly string[]
  #replicas: Replica[]

  /** @param added the new machines. They are preferred, because they need no additional process. */
  constructor(
    machines: readonly Machine[],
    replicas: readonly Replica[],
    added: readonly string[]
  ) {
    this.#machines = machines
    this.#replicas = [...replicas]
    this.#added = added
  }

  has(host: string, group: string): boolean {
    return this.#replicas.some(replica => replica.host === host && replica.group === group)
  }

  /** The sites of a group, with one entry for each replica. */
  sitesOf(group: string): string[] {
    return this.#holders(group).flatMap(({ site }) => site ?? [])
  }

  /** Adds replicas in the sites where the group has the fewest, preferring its home site. */
  fill(group: string, wanted: number, home: string | undefined): void {
    while (this.#holders(group).length < wanted) {
      const sites = this.sitesOf(group)
      const rank = ({ site }: Machine) =>
        2 * sites.filter(other => other === site).length + Number(site !== home)
      const [best] = this.#free(group).sort((a, b) => rank(a) - rank(b))
      if (best === undefined) return
      this.#replicas.push({ host: best.host, group })
    }
  }

  /**
   * Moves replicas that share a site to sites that have no replica, starting with the home site.
   */
  separate(group: string, home: string | undefined): void {
    for (;;) {
      const sites = this.sitesOf(group)
      const vacant = this.#vacant(group)
      const target = vacant.find(({ site }) => site === home) ?? vacant[0]
      const crowded = this.#holders(group).findLast(
        ({ site }) => sites.indexOf(site!) < sites.lastIndexOf(site!)
      )
      if (target === undefined || crowded === undefined) return
      this.#move(group, crowded, target)
    }
  }

  /**
   * Moves a replica to a site that has fewer than half as many replicas as another. That gives a
   * new site its share, and leaves small differences alone. The replica in the home site stays.
   */
  share(group: string, home: string | undefined): void {
    const count = ({ site }: Machine): number =>
      this.#machines.reduce((sum, other) => sum + (other.site === site ? this.#load(other) : 0), 0)
    const [target] = this.#vacant(group).sort((a, b) => count(a) - count(b))
    const [source] = this.#holders(group)
      .filter(({ site }) => site !== home)
      .sort((a, b) => count(b) - count(a))
    if (target && source && count(source) >= 2 * count(target) + 2)
      this.#move(group, source, target)
  }

  #move(group: string, from: Machine, to: Machine): void {
    this.#replicas = this.#replicas.filter(one => one.group !== group || one.host !== from.host)
    this.#replicas.push({ host: to.host, group })
  }

  #load({ host }: Machine): number {
    return this.#replicas.filter(replica => replica.host === host).length
  }

  #holders(group: string): Machine[] {
    return this.#machines.filter(({ host }) => this.has(host, group))
  }

  /** The machines without a replica of the group, best first. */
  #free(group: string): Machine[] {
    const isOld = ({ host }: Machine) => Number(!this.#added.includes(host))
    return this.#machines
      .filter(({ host }) => !this.has(host, group))
      .sort((a, b) => isOld(a) - isOld(b) || this.#load(a) - this.#load(b))
  }

  /** The machines in sites that have no replica of the group. */
  #vacant(group: string): Machine[] {
    const sites = this.sitesOf(group)
    return this.#free(group).filter(({ site }) => !sites.includes(site!))
  }
}
