import { detachedMachine, isAccessRow } from '@ringset/node'
import type { AccessChange, RevocationRecord } from '@ringset/protocol/records'
import { ReplicaCollector } from '../../../src/operations/backup/revocations/history.ts'
import { MapRows } from '../map-rows.ts'

/** The revocation log of one set, without a cluster. */
export class LoggedSet {
  readonly rows = new MapRows()
  readonly #machine = detachedMachine()

  /** @param isBounded false for a cluster at version 4.0. */
  constructor(isBounded: boolean) {
    this.#machine.revocations.start(this.rows, [{ collection: 'account', path: 'passwordHash' }])
    if (isBounded) this.#machine.revocations.bound(this.rows)
  }

  add(change: AccessChange, wallMs: number): void {
    this.#machine.revocations.add({ rows: this.rows, wallMs }, 0, change)
  }

  /** Reads the log as a restore does. */
  read(backupAtMs?: number): readonly RevocationRecord[] {
    const collector = new ReplicaCollector('s1', backupAtMs)
    for (const key of [...this.rows.map.keys()].sort()) {
      if (isAccessRow('s1', key)) collector.add(key, this.rows.get(key)!)
    }
    return collector.finish(0).log
  }
}

const flipping = (i: number) => (i % 2 === 0 ? { from: 1, to: 0 } : { from: 0, to: 1 })
const place = { collection: 'push-subscription', key: 'phone', path: 'address' }

/** What one user can repeat all day. Each function returns change number `i`. */
export const floods: Record<string, (i: number) => AccessChange> = {
  'blocks one user': i => ({ kind: 'block', name: 'eve', subject: 'ann', ...flipping(i) }),
  'blocks new users': i => ({ kind: 'block', name: 'eve', subject: `u${i >> 1}`, ...flipping(i) }),
  'leaves and joins': i => ({
    kind: 'membership',
    name: 'team',
    subject: 'eve',
    createdAtMs: 1,
    ...flipping(i)
  }),
  'signs out': i => ({ kind: 'signIn', name: 'eve', subject: `${i}`, from: 1, to: 0 }),
  'subscribes anew': i => ({
    kind: 'credential',
    name: 'eve',
    subject: `${i}`,
    place,
    from: 1,
    to: 0
  }),
  'replaces an invitation': i => ({
    kind: 'invitation',
    name: 'team',
    subject: `${i}`,
    createdAtMs: 1,
    from: 1,
    to: 0
  })
}
