import { highestLevel, type RoutingTable, runsOf, type SlotSpace } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { expect } from 'vitest'
import { moveOf, withMoves, withMovesFinished } from '../../src/arbiter/moves.ts'
import { judgeSet } from '../../src/arbiter/sets.ts'
import { withTenant } from '../../src/arbiter/tenants.ts'
import { firstStep, lastSteps } from '../../src/router/kernel/moves/next-step.ts'
import { Ownership, type SlotStep } from '../../src/router/kernel/state/ownership.ts'
import { RowCatalog } from '../../src/router/kernel/state/rows/row-kind.ts'
import { MapRows } from '../support/map-rows.ts'
import { sampleTable } from '../support/sample-table.ts'

const slotCount = 16
const tenant = { id: 'acme', prefix: 'acme-' }
const nobody = 9
const setIds = ['s01', 's02', 's03']
/** Indexed by their numbers in the model. Spin numbers `mtype` values in reverse. */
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

  readonly #slots: readonly number[]

  /** @param count the value of the SLOTS macro. */
  constructor(count = 1) {
    this.#slots = Array.from({ length: count }, (_, slot) => slot)
    const runs = runsOf(Array(slotCount).fill(setIds[0]), Array(slotCount).fill(1))
    this.#keepTable({ ...sampleTable(setIds.length, slotCount), level: highestLevel, runs })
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
    else if (kind === 'decide')
      expect(this.#decide(setId, before, after, proposal), line).toBe(proposal)
    else if (kind === 'inherit') expect(this.#inherit(before, proposal), line).toBe(after)
    else if (['begin', 'abort', 'done', 'lose', 'split'].includes(kind)) {
      expect(this.#changeTable(kind, setId, before, Number(proposal)), line).toBe(after)
    } else return
    this.lines.add(line)
  }

  /** The slots of the model: the first ones, and after a split the one that was split off. */
  #slotsIn({ splits }: Pick<SlotSpace, 'splits'>): readonly number[] {
    return splits ? [slotCount] : this.#slots
  }

  #changeTable(kind: string, setId: string, before: string, batch: number): string {
    const table = this.#tables.get(before)!
    const epoch = table.epoch + 1
    const routers = [{ replicaId: 1, nodeId: '', address: '' }]
    const loss = { step: 'lose', setId, epoch: 0, zone: '', weight: 0, routers } as const
    const slots = inBatch(this.#slotsIn(table), batch)
    const moves = slots.map(slot => moveOf(table, slot)!)
    const changes = {
      begin: () => withMoves(table, slots, setId, epoch),
      lose: () => judgeSet(table, loss, epoch, () => undefined),
      split: () => withTenant(table, tenant, epoch),
      done: () => withMovesFinished(table, moves, true, epoch),
      abort: () => withMovesFinished(table, moves, false, epoch)
    }
    const changed = changes[kind as keyof typeof changes]()
    if (typeof changed === 'string') return changed
    this.seen.add(kind)
    return this.#keepTable({ ...('table' in changed ? changed.table : changed), epoch })
  }

  /** The code decides for all slots at once. @param decision begins with a slot index. */
  #decide(setId: string, log: string, table: string, decision: string): string {
    const view = compileTable(this.#tables.get(table)!)
    const rows = this.#logs.get(log)!
    const ownership = new Ownership(new RowCatalog())
    ownership.expect(view.table!)
    const all = this.#slotsIn(view.table!).map(slot => loggedSlot(ownership, rows, slot))
    const index = Number.parseInt(decision, 10)
    const { slot, state } = all[index]!
    const move = view.move(slot)
    const first = move?.to === setId ? firstStep(view, slot, state) : undefined
    if (first !== undefined) return `${index},${steps.indexOf(first)},${move!.epoch},0`
    const last = lastSteps(view, setId, all).find(({ slots }) => slots.includes(slot))
    if (last !== undefined && last.slots.length > 1) this.seen.add(`shared ${last.step}`)
    return [index, steps.indexOf(last?.step), last?.move ?? 0, last?.epoch ?? 0].join()
  }

  #apply(log: string, proposal: string): string {
    const [batch, number, move, epoch, isSplit] = proposal.split(',').map(Number)
    const rows = this.#logs.get(log)!.copy()
    const ownership = new Ownership(new RowCatalog())
    const step = steps[number!]!
    // After the split, the model omits the parent. An import waits until that is forgotten, too.
    if (isSplit) ownership.step(rows, slotCount, 0, 'forget', 0, ownership.slotEpoch(rows, 0))
    for (const slot of isSplit ? [slotCount] : inBatch(this.#slots, batch!)) {
      if (ownership.step(rows, slotCount, slot, step, move!, epoch!)) this.seen.add(step)
    }
    return this.#keepLog(ownership, rows)
  }

  #inherit(log: string, epoch: string): string {
    const rows = this.#logs.get(log)!.copy()
    const ownership = new Ownership(new RowCatalog())
    ownership.split(rows, slotCount, { prefix: tenant.prefix, epoch: Number(epoch) })
    this.seen.add('inherit')
    return this.#keepLog(ownership, rows)
  }

  #keepTable(table: RoutingTable): string {
    const numberOf = (setId: string | undefined) => (setId ? setIds.indexOf(setId) : nobody)
    const view = compileTable(table)
    const lost = numberOf(table.sets.find(({ state }) => state === 'lost')?.id)
    const routes = this.#slotsIn(table).map(slot => {
      const { setId, slotEpoch } = view.owner(slot)!
      const move = view.move(slot)
      return [numberOf(setId), slotEpoch, move?.epoch ?? 0, numberOf(move?.to)]
    })
    const text = [table.epoch, lost, table.splits?.[0]?.epoch ?? 0, ...routes].join()
    this.#tables.set(text, table)
    return text
  }

  #keepLog(ownership: Ownership, rows: MapRows): string {
    ownership.flush(rows)
    const space = ownership.space(rows)
    const slots = this.#slotsIn(space).map(slot => {
      const { state, slotEpoch, move } = loggedSlot(ownership, rows, slot)
      return [states.indexOf(state), slotEpoch, move]
    })
    const text = [ownership.routeEpoch(rows), Number(space.splits !== undefined), ...slots].join()
    this.#logs.set(text, rows)
    return text
  }
}

/** @param batch has a bit for each of its slots. */
function inBatch(slots: readonly number[], batch: number): number[] {
  return slots.filter((_, index) => (batch >> index) & 1)
}

function loggedSlot(ownership: Ownership, rows: MapRows, slot: number) {
  const state = ownership.state(rows, slot)
  return {
    slot,
    state,
    slotEpoch: ownership.slotEpoch(rows, slot),
    move: ownership.move(rows, slot)
  }
}
