import { type ErrorCodeEntry, refusal } from '../error-code-entry.ts'

/** Errors in multi-machine deployments, concerning supervisors and arbiter recovery. */
export const machineErrors = {
  NOT_SUPERVISED: refusal(
    391,
    'The node has no supervisor to restart it.',
    "Run `ringset node restart` on the node's machine, passing its data directory as `--data`."
  ),
  ARBITERS_ALIVE: refusal(
    393,
    'The arbiters have a leader or can elect one, so recovery is not needed.',
    'Replace a dead arbiter with `ringset node arbiter add`, `promote` and `remove`. If there is no leader, check the network between the arbiters.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
