import { waitUntil } from '../../../base/wait.ts'
import { failureText } from '../failure-text.ts'

const pollMs = 500

/** Polls until nothing is left or `patienceMs` has passed. Returns the rest. */
export async function remaining(
  patienceMs: number,
  signal: AbortSignal,
  find: () => Promise<string[]>
): Promise<string[]> {
  const look = async (isLast: boolean): Promise<string[] | false> => {
    const left = await find().catch((error: unknown) => [failureText(error)])
    return (isLast || left.length === 0) && left
  }
  return (await waitUntil(look, { timeoutMs: patienceMs, intervalMs: pollMs, signal }))!
}
