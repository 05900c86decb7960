import { type ErrorCodeEntry, refusal } from '../error-code-entry.ts'

/** Errors for operators of several machines: supervisors, and the recovery of the arbiters. */
export const machineErrors = {
  NOT_SUPERVISED: refusal(
    391,
    'The node has no supervisor that would start it again.',
    'Run `ringset node restart` on the machine of the node, with its data folder as `--data`.'
  ),
  ARBITERS_ALIVE: refusal(
    393,
    'The arbiters have a leader or can elect one, so they need no recovery.',
    'Replace a dead arbiter with `ringset node arbiter add`, `promote` and `remove`. If there is no leader, check the network between the arbiters.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
