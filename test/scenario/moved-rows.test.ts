/*
 * For each kind of row that a move copies, a row is written or deleted after the slot was scanned.
 * The change must arrive, and the simulation's comparison must catch a mutant that drops it. The
 * rows are the samples in stored-formats/, which has one of every kind.
 */

import { globSync } from 'node:fs'
import { isCopied, RouterMachine, slotRowName } from '@ringset/router/rows'
import { afterEach, expect, it, vi } from 'vitest'
import { handoverFault } from '../../src/verify/sim/invariants/handover-check.ts'
import { freshState } from '../../src/verify/sim/invariants/router-rows.ts'
import { MovingSlot } from '../support/moving-slot.ts'
import { twoSetTable } from '../support/router-table.ts'
import { readText, root } from '../tidy/files.ts'

const recorded = globSync('test/contract/stored-formats/{router,examples/*}.txt', { cwd: root })
const samples = [
  ...recorded
    .map(readText)
    .join('')
    .matchAll(/^ {2}("00.+") ([0-9a-f]+)$/gm)
].map(([, key, hex]) => ({ ...slotRowName(JSON.parse(key!)), value: Buffer.from(hex!, 'hex') }))
const kinds = freshState()
  .catalog.slotKinds()
  .filter(({ move }) => isCopied(move))
const view = twoSetTable()

afterEach(() => vi.restoreAllMocks())

/** @returns the difference at the handover, if there is one. */
function moveWithChange(name: string, change: 'write' | 'delete', isDropped: boolean) {
  const { of } = kinds.find(kind => kind.name === name)!
  const sample = samples.find(({ kind }) => kind === name)!
  const slot = of === 'slot' ? sample.slot % 64 : view.slotOf(of.nameOf(sample.id))
  const key = slot.toString(16).padStart(4, '0') + sample.key.slice(4)
  const move = new MovingSlot(slot)
  const { world } = move
  const uid = Array.from({ length: 1_000 }, (_, n) => `u${n}`).find(it => view.slotOf(it) === slot)!
  const { endpoint } = world.leader(move.from)
  let clientMsgId = 0
  /** Makes the entry of a message also write the row, on all replicas of the old set. */
  const store = (value: Buffer | undefined): void => {
    const { apply } = RouterMachine.prototype
    const spy = vi.spyOn(RouterMachine.prototype, 'apply')
    spy.mockImplementation(function (this: RouterMachine, ...entry) {
      vi.spyOn(this.orders, 'update').mockImplementationOnce(({ rows }) =>
        value === undefined ? rows.delete(key) : rows.put(key, value)
      )
      const { note } = this.writeLog
      const mutant = (changed: string) => (changed === key ? undefined : note(changed))
      if (isDropped) Object.assign(this.writeLog, { note: mutant })
      return apply.apply(this, entry)
    })
    world.append(endpoint, uid, uid, ++clientMsgId)
    vi.restoreAllMocks()
  }
  store(change === 'write' ? undefined : sample.value)
  move.preCopy()
  store(change === 'write' ? sample.value : undefined)
  move.finishCopy()
  return handoverFault([slot], move.rowsOf(move.from), move.rowsOf(move.to))
}

it.each(kinds.map(({ name }) => name))('a change of a %s row during the copy arrives', name => {
  expect(moveWithChange(name, 'write', false)).toBeUndefined()
  expect(moveWithChange(name, 'delete', false)).toBeUndefined()
  expect(moveWithChange(name, 'write', true)).toMatch(new RegExp(`/${name}/.* is missing`))
})
