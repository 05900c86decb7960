import { list, struct, uint } from '@ringset/base/encoding'
import { rowKeyField } from '../comparison/comparison-codec.ts'
import { decodeStored, encodeRow } from '../replica/row-format.ts'
import type { Rows } from '../replica/state-machine.ts'

/** The most rows that are marked at a time. At the limit: the oldest mark is dropped. */
const marksMax = 256

const keyList = list(rowKeyField, marksMax)

/** The marks are a row beside those of the state machine, so that snapshots carry them. */
export const marksKey = 'group/damage'
const marksFormat = { name: 'damage', version: 1, codec: keyList } as const

/** The data of a `damage` entry: these rows count as marked from the earlier entry `index` on. */
export const entryFormat = {
  name: 'mark',
  version: 1,
  codec: struct({ index: uint(), keys: keyList })
} as const

/** The keys of the rows that are damaged on a majority of the replicas: see damage.ts. */
export function markedKeys(rows: Pick<Rows, 'get'>): string[] {
  const row = rows.get(marksKey)
  return row === undefined ? [] : decodeStored(marksFormat, marksKey, row)
}

export function addMarks(rows: Rows, keys: readonly string[]): void {
  // If the list of marks is itself damaged, it begins anew.
  const earlier = keys.includes(marksKey) ? [] : markedKeys(rows)
  const marks = [...new Set([...earlier, ...keys])].slice(-marksMax)
  rows.put(marksKey, encodeRow(marksFormat, marks))
}
