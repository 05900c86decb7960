import type { RowPage } from '@ringset/raft'
import type { KernelTerm } from '../leader/term.ts'
import type { Command, Constant } from '../state/commands/command.ts'
import { mayHaveRows, type SlotContents, scanSlots } from './batches/slot-scan.ts'

/**
 * Long-running leader work, written as sequential code even though roles cannot await promises. The
 * generator yields a step whenever it must wait, and the step calls `resume` when it has ended.
 */
export type Steps<T = void> = Generator<(resume: () => void) => void, T>

/** A page of rows. `next` is the cursor for the next page, or undefined after the last page. */
export interface PrefixPage {
  readonly rows: RowPage['rows']
  readonly next: string | undefined
}

const pageBytes = 16 * 1024

/** Reads a page of rows whose keys start with `prefix`, which must end with a slash. */
export function* readPage(term: KernelTerm, prefix: string, after = prefix): Steps<PrefixPage> {
  const range = { after, before: `${prefix.slice(0, -1)}0`, maxBytes: pageBytes }
  let page!: PrefixPage
  yield resume =>
    term.readRows(range, ({ rows, more }) => {
      page = { rows, next: more ? rows.at(-1)![0] : undefined }
      resume()
    })
  return page
}

/** Proposes a command, and waits for its result. @returns whether the command took effect. */
export function* propose<T>(
  term: KernelTerm,
  command: Command<T>,
  fields: NoInfer<Constant<T>>
): Steps<boolean> {
  const { proposals } = term
  const writer = proposals.open()
  if (writer === undefined) return false
  command.write(writer, fields)
  let isDone = false
  yield resume => {
    proposals.own(result => {
      isDone = (result as { done?: boolean }).done === true
      resume()
    })
    term.env.flushIn(0)
  }
  return isDone
}

/**
 * Filters the slots to those that may have rows of these kinds. One read covers many small slots.
 */
export function* slotsWithRows(
  term: KernelTerm,
  slots: readonly number[],
  kinds: readonly string[]
): Steps<Set<number>> {
  const unread = new Set(slots)
  const found = new Set<number>()
  const take = (contents: SlotContents): void => {
    unread.delete(contents.slot)
    if (mayHaveRows(contents, kinds)) found.add(contents.slot)
  }
  while (unread.size > 0) {
    yield resume =>
      scanSlots(term, [...unread], scanned => {
        scanned.forEach(take)
        resume()
      })
  }
  return found
}
