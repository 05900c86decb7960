import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type {
  DeadLetter,
  DeadLetterAction,
  JournalEvent,
  SlotPosition
} from '@ringset/protocol/packets'
import { slotTotal, type TableView } from '@ringset/routing-table'
import type { CallSet } from './exporter.ts'

/** The maximum number of attempts for slots that are moving to another set. */
const replayRounds = 20
const replayPauseMs = 200
const pageEvents = 1_000

/** Reads the journals of all sets, and moves the cursors of sinks in them. */
export class JournalReader {
  readonly #call: CallSet
  readonly #view: () => TableView

  constructor(call: CallSet, view: () => TableView) {
    this.#call = call
    this.#view = view
  }

  /**
   * Reads the next events in time order. If `more` is true, the caller should read again at once.
   * @param after the last position that the caller has for each slot, or 0 to start at `fromMs`.
   */
  async read(
    fromMs: number,
    after: readonly number[]
  ): Promise<{ events: JournalEvent[]; more: boolean }> {
    const all = this.#allSlots().map(({ slot }) => ({ slot, position: after[slot] ?? 0 }))
    const pages = await Promise.all(
      this.#bySet(all).map(([setId, positions]) =>
        this.#call(setId, 'EVENTS_READ', { fromMs, after: positions, limit: pageEvents })
      )
    )
    const cut = pages.filter(({ more, events }) => more && events.length > 0)
    const horizonMs = Math.min(...cut.map(({ events }) => events.at(-1)!.item.atMs))
    const events = pages
      .flatMap(page => page.events)
      .filter(({ item }) => item.atMs <= horizonMs)
      .sort((a, b) => a.item.atMs - b.item.atMs)
    return { events, more: pages.some(({ more }) => more) }
  }

  /**
   * Moves a sink's cursor to the first event at or after a time, or to a given event in one slot.
   * @returns the number of slots.
   */
  async replay(sink: string, start: { readonly fromMs: number } | SlotPosition): Promise<number> {
    const fromMs = 'fromMs' in start ? start.fromMs : 0
    const slots = 'fromMs' in start ? this.#allSlots() : [start]
    await this.#inOwners(slots, (setId, from) =>
      this.#call(setId, 'EVENTS_REPLAY', { sink, fromMs, from })
    )
    return slots.length
  }

  /**
   * Acts on the given dead letters, or on all of them if no positions are given.
   * @returns the number of dead letters, and the first few from each set.
   */
  async actOnDeadLetters(
    sink: string,
    action: DeadLetterAction,
    chosen: readonly SlotPosition[]
  ): Promise<{ count: number; events: DeadLetter[] }> {
    const answers = await this.#inOwners(
      chosen.length > 0 ? chosen : this.#allSlots(),
      (setId, positions) => this.#call(setId, 'EVENTS_ASIDE', { sink, action, positions })
    )
    return {
      count: answers.reduce((sum, { count }) => sum + count, 0),
      events: answers.flatMap(({ events }) => events).sort((a, b) => a.item.atMs - b.item.atMs)
    }
  }

  /** Retries a request to the sets until the responses cover all slots. */
  async #inOwners<Answer extends { readonly slots: readonly number[] }>(
    positions: readonly SlotPosition[],
    ask: (setId: string, positions: SlotPosition[]) => Promise<Answer>
  ): Promise<Answer[]> {
    const answers: Answer[] = []
    let open = positions
    for (let round = 0; round < replayRounds; round++) {
      answers.push(...(await Promise.all(this.#bySet(open).map(part => ask(...part)))))
      const done = new Set(answers.flatMap(answer => answer.slots))
      open = open.filter(({ slot }) => !done.has(slot))
      if (open.length === 0) return answers
      await pause(replayPauseMs)
    }
    throw new RingsetError('TIMEOUT', `${open.length} slots are moving; retry the command`)
  }

  #allSlots(): SlotPosition[] {
    const { table } = this.#view()
    if (table === undefined) throw new RingsetError('NO_TABLE')
    return Array.from({ length: slotTotal(table) }, (_, slot) => ({ slot, position: 0 }))
  }

  #bySet(positions: readonly SlotPosition[]): [string, SlotPosition[]][] {
    const view = this.#view()
    const sets = new Map<string, SlotPosition[]>()
    for (const position of positions) {
      const setId = view.owner(position.slot)?.setId
      if (setId === undefined) throw new RingsetError('USAGE', `there is no slot ${position.slot}`)
      if (!sets.has(setId)) sets.set(setId, [])
      sets.get(setId)!.push(position)
    }
    return [...sets]
  }
}
