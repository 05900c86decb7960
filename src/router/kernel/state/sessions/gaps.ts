import { list, struct, u16, uint } from '@ringset/base/encoding'
import { session } from '@ringset/protocol/packets'
import type { Row, RowCatalog } from '../rows/row-kind.ts'
import { type RowReader, SetWideTable } from '../rows/row-table.ts'

/** A copy that is missing messages, which must be pulled from its home set. */
export interface Gap {
  readonly slot: number
  readonly session: string
  /** Newest msgid known to exist in the home set. */
  wanted: number
  localMembers: number
  /**
   * If nonzero, the log index since which the home may have messages beyond `wanted`. Only a pull
   * that starts after that entry can settle the question.
   */
  renewal: number
}

interface GapsRow extends Row {
  readonly gaps: Map<string, Gap>
}

const stored = list(
  struct({ slot: u16(), session, wanted: uint(), localMembers: uint(), renewal: uint() })
)
/** The maximum number of open gaps. At the limit, channels wait until some gaps are filled. */
export const gapsMax = 4_096

/**
 * Tracks the copies that have a gap, in a single row. Gaps occur after a slot move or a redirection
 * of messages, and when a slot gets its first member of a group.
 */
export class Gaps extends SetWideTable<GapsRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'gaps',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, gaps: new Map() }),
      read: ({ gaps }, reader) => {
        for (const gap of stored.read(reader)) gaps.set(gap.session, gap)
      },
      write: ({ gaps }, writer) => {
        if (gaps.size > 0) stored.write(writer, [...gaps.values()])
      }
    })
  }

  all(rows: RowReader): ReadonlyMap<string, Gap> {
    return this.ofGroup(rows).gaps
  }

  /** Records that a copy lacks messages. @returns false if the `gapsMax` limit is reached. */
  open(
    rows: RowReader,
    slot: number,
    session: string,
    wanted: number,
    localMembers: number,
    renewal = 0
  ): boolean {
    const row = this.ofGroup(rows)
    const known = row.gaps.get(session)
    if (known === undefined) {
      if (row.gaps.size >= gapsMax) return false
      row.gaps.set(session, { slot, session, wanted, localMembers, renewal })
    } else {
      known.wanted = Math.max(known.wanted, wanted)
      known.localMembers |= localMembers
      known.renewal = Math.max(known.renewal, renewal)
    }
    this.touch(row)
    return true
  }

  /** Whether `open` would succeed. */
  hasRoom(rows: RowReader, session: string): boolean {
    const { gaps } = this.ofGroup(rows)
    return gaps.size < gapsMax || gaps.has(session)
  }

  /** Records the home's `latest`, found by a pull begun at `renewal`. It is 0 for a lost group. */
  renewed(rows: RowReader, session: string, renewal: number, latest: number): void {
    const row = this.ofGroup(rows)
    const known = row.gaps.get(session)
    if (known?.renewal !== renewal) return
    known.renewal = 0
    known.wanted = latest === 0 ? 0 : Math.max(known.wanted, latest)
    this.touch(row)
  }

  /** Records that the copy now has all messages up to `latest`. */
  filled(rows: RowReader, session: string, latest: number): void {
    const row = this.ofGroup(rows)
    const known = row.gaps.get(session)
    if (known === undefined || known.wanted > latest || known.renewal > 0) return
    row.gaps.delete(session)
    this.touch(row)
  }

  /** Corrects the home slots after a split. */
  readdress(rows: RowReader, homeOf: (session: string) => number): void {
    const row = this.ofGroup(rows)
    for (const [session, gap] of row.gaps) row.gaps.set(session, { ...gap, slot: homeOf(session) })
    this.touch(row)
  }

  /** Closes the gap of a copy that no member needs anymore. */
  close(rows: RowReader, session: string): void {
    const row = this.ofGroup(rows)
    if (!row.gaps.delete(session)) return
    this.touch(row)
  }

  /** Closes a slot's gaps once this set is its home, as no other set has the missing messages. */
  closeHome(rows: RowReader, slot: number): void {
    const row = this.ofGroup(rows)
    for (const [session, gap] of row.gaps) {
      if (gap.slot !== slot) continue
      row.gaps.delete(session)
      this.touch(row)
    }
  }
}
