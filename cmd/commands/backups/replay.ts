import { toolFeatures } from '@ringset/features/tool-features.ts'
import { prepareOpening } from '@ringset/operations/backup/access/open-cluster.ts'
import type { ClusterOptions } from '@ringset/operations/cli/options.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import { type Command, Option } from 'commander'

export interface ReplayOptions extends ClusterOptions {
  readonly newer?: string[]
  readonly until?: number
  readonly resetPasswords?: 'administrators' | 'all'
  readonly links?: string
  readonly deletions?: 'replay' | 'skip'
  readonly yes?: boolean
}

/** The history that continues. */
export type ChosenHistory =
  | { readonly backup: string }
  | {
      readonly control: ClusterControl
      /**
       * For each group that is being repaired, the node whose replica continues. The key is a set
       * id, or '' for the arbiters. The other running replicas of these groups are sources.
       */
      readonly survivors: ReadonlyMap<string, string>
    }

/** The last step of `restore` and `recover`: it replays revocations, and admits users again. */
export interface Replay {
  /** Its part of the plan, as text and as JSON. */
  readonly lines: readonly string[]
  readonly report: object
  /**
   * Call this after the operator has confirmed the plan, and before anything is changed. It asks
   * about deletions, and saves the records and choices so that a rerun does not need the sources.
   */
  confirm(): Promise<void>
  /** Call this when all groups serve. It ends the closure, and may be repeated after a failure. */
  run(control: ClusterControl, stopped?: string[]): Promise<void>
}

/** Adds the options that `restore` and `recover` share. */
export function withReplayOptions(command: Command): Command {
  return command
    .option('--newer <sources...>', 'also replay the revocations recorded in these')
    .option('--until <time>', 'ignore what happened later', text => Date.parse(text))
    .addOption(new Option('--deletions <what>', 'deletions').choices(['replay', 'skip']))
    .addOption(new Option('--reset-passwords <whose>', 'reset').choices(['administrators', 'all']))
    .option('--links <file>', 'write a link for each user who needs one into this new file')
}

/**
 * Plans the replay, and changes nothing.
 * @param found sources that the command has found itself: running clusters, data directories and
 * backups. Those that are unrelated, older or trials are ignored.
 */
export async function planReplay(
  _chosen: ChosenHistory,
  _found: readonly (ClusterControl | string)[],
  options: ReplayOptions
): Promise<Replay> {
  const { newer, until: untilMs, resetPasswords } = options
  const opening = { features: toolFeatures, newer, untilMs, resetPasswords }
  return {
    lines: [],
    report: {},
    confirm: async () => {},
    run: async control => void (await (await prepareOpening(control, opening))?.run())
  }
}
