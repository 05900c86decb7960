import { compileTable } from '@ringset/core/protocol/table/compile-table.ts'
import { runsOf } from '@ringset/core/protocol/table/runs.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import { Ownership, type SlotStep } from '@ringset/core/roles/router/state/ownership.ts'
import { RowCatalog } from '@ringset/core/roles/router/state/rows/row-kind.ts'
import { expect } from 'vitest'
import { moveOf, withMove, withMoveEnded } from '../../src/core/roles/arbiter/moves.ts'
import { judgeSet } from '../../src/core/roles/arbiter/sets.ts'
import { firstStep, lastStep } from '../../src/core/roles/router/moves/next-step.ts'
import { MapRows } from '../support/map-rows.ts'
import { sampleTable } from '../support/sample-table.ts'

const slot = 0
const slotCount = 16
const nobody = 9
const setIds = ['s01', 's02', 's03']
/** By their numbers in the model: Spin numbers an `mtype` from its end. */
const states = [undefined, 'gone', 'imported', 'importing', 'sealed', 'owned', 'none']
const steps: readonly (SlotStep | undefined)[] = [
  undefined,
  'forget',
  'drop',
  'leave',
  'unseal',
  'seal',
  'settle',
  'take',
  'imported',
  'rescue',
  'import'
]

/**
 * Replays the transitions of slot-move.pml against the arbiters' tables, the decisions of leaders
 * and `Ownership`. Each state of the code is reached by the same path as that of the model, because
 * a depth-first search prints a transition only after those that lead to it.
 */
export class SlotMoveReplay {
  /** The kinds of transitions that had an effect. */
  readonly seen = new Set<string>()
  readonly lines = new Set<string>()
  /** State as the model prints it → the state of the code. */
  readonly #tables = new Map<string, RoutingTable>()
  readonly #logs = new Map<string, MapRows>()

  constructor() {
    const runs = runsOf(Array(slotCount).fill(setIds[0]), Array(slotCount).fill(1))
    this.#keepTable({ ...sampleTable(setIds.length, slotCount), runs })
    for (const owned of [[], runs]) {
      const rows = new MapRows()
      const ownership = new Ownership(new RowCatalog())
      ownership.own(rows, slotCount, owned)
      ownership.raiseRouteEpoch(rows, 1)
      this.#keepLog(ownership, rows)
    }
  }

  readonly take = (line: string): void => {
    if (this.lines.has(line)) return
    const [kind = '', set, before = '', after = '', proposal = ''] = line.split(' ')
    const setId = setIds[Number(set)]!
    if (kind === 'apply') expect(this.#apply(before, proposal), line).toBe(after)
    else if (kind === 'decide') expect(this.#decide(setId, before, after), line).toBe(proposal)
    else if (['begin', 'abort', 'done', 'lose'].includes(kind)) {
      expect(this.#changeTable(kind, setId, before), line).toBe(after)
    } else return
    this.lines.add(line)
  }

  #changeTable(kind: string, setId: string, before: string): string {
    const table = this.#tables.get(before)!
    const epoch = table.epoch + 1
    const routers = [{ replicaId: 1, nodeId: '', address: '' }]
    const loss = { step: 'lose', setId, epoch: 0, zone: '', weight: 0, routers } as const
    const changed =
      kind === 'begin'
        ? withMove(table, slot, setId, epoch)
        : kind === 'lose'
          ? judgeSet(table, loss, epoch, () => undefined)
          : withMoveEnded(table, moveOf(table, slot)!, kind === 'done', epoch)
    if (typeof changed === 'string') return changed
    this.seen.add(kind)
    return this.#keepTable({ ...('table' in changed ? changed.table : changed), epoch })
  }

  #decide(setId: string, log: string, table: string): string {
    const view = compileTable(this.#tables.get(table)!)
    const rows = this.#logs.get(log)!
    const logged = loggedSlot(new Ownership(new RowCatalog()), rows)
    const move = view.move(slot)
    const first = move?.to === setId ? firstStep(view, slot, logged.state) : undefined
    if (first !== undefined) return `${steps.indexOf(first)},${move!.epoch},0`
    const last = lastStep(view, setId, logged)
    return last === undefined ? '0,0,0' : `${steps.indexOf(last.step)},${logged.move},${last.epoch}`
  }

  #apply(log: string, proposal: string): string {
    const [number, move, epoch] = proposal.split(',').map(Number)
    const rows = this.#logs.get(log)!.copy()
    const ownership = new Ownership(new RowCatalog())
    const step = steps[number!]!
    if (ownership.step(rows, slotCount, slot, step, move!, epoch!)) this.seen.add(step)
    return this.#keepLog(ownership, rows)
  }

  #keepTable(table: RoutingTable): string {
    const numberOf = (setId: string | undefined) => (setId ? setIds.indexOf(setId) : nobody)
    const { setId, slotEpoch } = compileTable(table).owner(slot)!
    const move = moveOf(table, slot)
    const lost = numberOf(table.sets.find(({ state }) => state === 'lost')?.id)
    const fields = [
      table.epoch,
      numberOf(setId),
      slotEpoch,
      move?.epoch ?? 0,
      numberOf(move?.to),
      lost
    ]
    this.#tables.set(fields.join(), table)
    return fields.join()
  }

  #keepLog(ownership: Ownership, rows: MapRows): string {
    ownership.flush(rows)
    const { state, slotEpoch, move } = loggedSlot(ownership, rows)
    const text = [states.indexOf(state), slotEpoch, move, ownership.routeEpoch(rows)].join()
    this.#logs.set(text, rows)
    return text
  }
}

function loggedSlot(ownership: Ownership, rows: MapRows) {
  const state = ownership.state(rows, slot)
  return {
    slot,
    state,
    slotEpoch: ownership.slotEpoch(rows, slot),
    move: ownership.move(rows, slot)
  }
}
