import { Patience, waitUntil } from '@ringset/base/async'
import { failureText } from '../failure-text.ts'

const pollMs = 500

/**
 * Polls until nothing remains or there has been no progress for `patienceMs`. Returns what remains.
 */
export async function remaining(
  patienceMs: number,
  signal: AbortSignal,
  find: () => Promise<string[]>
): Promise<string[]> {
  const patience = new Patience(patienceMs)
  const look = async (isLast: boolean): Promise<string[] | false> => {
    const left = await find().then(
      found => {
        patience.note(found.length)
        return found
      },
      (error: unknown) => [failureText(error)]
    )
    return (isLast || patience.isOver || left.length === 0) && left
  }
  return (await waitUntil(look, { intervalMs: pollMs, signal }))!
}
