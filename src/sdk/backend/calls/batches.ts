import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { slotRefusals } from '@ringset/route-client'
import type { Call } from './call.ts'

/** One item of a batch: its response, or only its name (the field `Name`) and an `error`. */
export type ItemResult<T, Name extends keyof T> =
  | (T & { readonly error?: undefined })
  | (Pick<T, Name> & { readonly error: RingsetError } & {
      readonly [K in Exclude<keyof T, Name>]?: undefined
    })

/** Unwraps a batch's results. If any item failed, throws the first error. */
export function allAnswered<R extends { readonly error?: RingsetError | undefined }>(
  results: readonly R[]
): Exclude<R, { readonly error: RingsetError }>[] {
  for (const { error } of results) if (error) throw error
  return results as never
}

/** The maximum items per request. A router answers each request in a single event loop turn. */
const requestItemsMax = 250

interface BatchRead<T, Name> {
  /** The response field that contains the item's name. */
  readonly field: Name
  keyOf(name: string): string
  read(key: string, names: string[], spansSlots: boolean): Promise<readonly T[]>
}

/**
 * Reads many names with few requests to each set, and returns a result for each name, in order.
 *
 * A router refuses a whole request if one of its slots is moving. The names are then grouped again
 * by the newest table, in requests with half as many slots, until only the request for the moving
 * slot is left waiting.
 */
export async function readBatch<Name extends string, T extends Readonly<Record<Name, string>>>(
  call: Call,
  names: readonly string[],
  { field, keyOf, read }: BatchRead<T, Name>
): Promise<ItemResult<T, Name>[]> {
  const results = new Map<string, object>()
  const readSlots = async (slots: string[][]): Promise<void> => {
    const asked = slots.flat()
    try {
      const answers = await read(keyOf(asked[0]!), asked, slots.length > 1)
      const byName = new Map<string, T>(answers.map(answer => [answer[field], answer]))
      if (!asked.every(name => byName.has(name))) {
        throw new RingsetError('BAD_PACKET', 'the response is incomplete')
      }
      for (const name of asked) results.set(name, byName.get(name)!)
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code === 'CANCELLED') throw error
      if (slots.length > 1 && slotRefusals.has(error.code)) await readNames(asked, slots.length / 2)
      else for (const name of asked) results.set(name, { [field]: name, error })
    }
  }
  const readNames = async (asked: Iterable<string>, slotsMax: number): Promise<void> => {
    const view = await call.table()
    const bySlot = new Map<number, string[]>()
    for (const name of asked) getOrInsert(bySlot, view.slotOf(keyOf(name)), () => []).push(name)
    const bySet = new Map<string | undefined, { slots: string[][]; items: number }[]>()
    for (const [slot, ofSlot] of bySlot) {
      const requests = getOrInsert(bySet, view.owner(slot)?.setId, () => [])
      const last = requests.at(-1)
      if (last && last.slots.length < slotsMax && last.items + ofSlot.length <= requestItemsMax) {
        last.slots.push(ofSlot)
        last.items += ofSlot.length
      } else requests.push({ slots: [ofSlot], items: ofSlot.length })
    }
    await Promise.all([...bySet.values()].flat().map(({ slots }) => readSlots(slots)))
  }
  await readNames(new Set(names), requestItemsMax)
  return names.map(name => results.get(name) as ItemResult<T, Name>)
}
