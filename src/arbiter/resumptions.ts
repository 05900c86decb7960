import { list, struct, uint, type ValueOf } from '@ringset/base/encoding'
import {
  chosenHistory,
  ownersOf,
  type RoutingTable,
  resumptionOf,
  runsOf,
  slotEpochsOf
} from '@ringset/routing-table'

/**
 * The sets that an operator resumes together. `slots` lists the slots that a set takes back from
 * another resumed set, because only its own chosen history contains their data.
 */
export const resumeCommand = list(struct({ ...chosenHistory, slots: list(uint()) }))
export type ResumeCommand = ValueOf<typeof resumeCommand>

/**
 * Resumes these sets from the chosen histories. All their slots get a new ownership epoch and a new
 * era, and their moves are cancelled. A retry returns the same table.
 * @param epoch the epoch of the new table.
 */
export function withResumed(
  table: RoutingTable,
  request: ResumeCommand,
  epoch: number
): RoutingTable | 'unknownSet' | 'lostSet' | 'unknownReplica' | 'malformed' {
  const fresh = request.filter(
    ({ setId, index }) => index > (resumptionOf(table, setId)?.index ?? 0)
  )
  if (fresh.length === 0) return table
  const resumed = new Set(fresh.map(({ setId }) => setId))
  if (resumed.size < fresh.length) return 'malformed'
  const owners = ownersOf(table.runs)
  const isResumed = (slot: number): boolean => resumed.has(owners[slot] ?? '')
  for (const { setId, replicaId, slots } of fresh) {
    const set = table.sets.find(({ id }) => id === setId)
    if (set === undefined) return 'unknownSet'
    if (set.state === 'lost') return 'lostSet'
    if (!set.routers.some(router => router.replicaId === replicaId)) return 'unknownReplica'
    if (!slots.every(isResumed)) return 'malformed'
    for (const slot of slots) owners[slot] = setId
  }
  const slotEpochs = slotEpochsOf(table.runs).map((own, slot) => (isResumed(slot) ? epoch : own))
  const resumptions = table.sets.flatMap(({ id }) => {
    const chosen = fresh.find(({ setId }) => setId === id)
    if (chosen === undefined) return resumptionOf(table, id) ?? []
    const { replicaId, bootId, index } = chosen
    return { setId: id, replicaId, bootId, index, epoch }
  })
  return {
    ...table,
    runs: runsOf(owners, slotEpochs),
    moves: table.moves.filter(({ slot, to }) => !isResumed(slot) && !resumed.has(to)),
    // A slot counts as recovered if its ownership epoch is above the recovery's. These slots get
    // `epoch`, so the recovery gets `epoch - 1`.
    recovery: nextRecovery(table, epoch - 1),
    resumptions
  }
}

/** Returns the table's next recovery record. Overlapping recoveries keep the earliest epoch. */
export function nextRecovery({ recovery, origin, sets }: RoutingTable, epoch: number) {
  const era = Math.max(recovery?.era ?? 0, origin?.era ?? 0) + 1
  const isRunning = recovery !== undefined && sets.some(({ state }) => state === 'lost')
  return { era, epoch: isRunning ? recovery.epoch : epoch }
}
