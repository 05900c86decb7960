import type { StopReport } from '@ringset/operations/launch'
import { durationText, paint } from '@ringset/operations/terminal'

/** How a node exited, as one line. */
export function stopText({ id, pid, how, ms }: StopReport): string {
  if (how === 'gone') return `${id} was not running`
  const after = durationText(ms)
  if (how === 'stopped') return `${paint('stopped', 'green')} ${id} (pid ${pid}, ${after})`
  if (how === 'killed') return `${paint('killed', 'yellow')} ${id} (pid ${pid}, after ${after})`
  return `${paint('stuck', 'red')} ${id}: pid ${pid} is still running after SIGKILL`
}

/** One of the texts of `interruptionsOf`, as a line. */
export const interruptionLine = (text: string): string => `  interruption: ${text}`
