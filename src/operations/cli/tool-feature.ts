/*
 * What a feature declares to the command line and the console. It is separate from `NodeFeature`,
 * so that a node loads no command code. Each hook imports its code on demand.
 */

import type { Command } from 'commander'
import type { FeatureProbe } from '#doctor/doctor.ts'

/** A command whose code is loaded separately. `npm run gen` writes it from a `@command` tag. */
export interface CommandEntry {
  /** The full name, including parent commands, such as `app bot`. */
  readonly name: string
  /** One line for the list of commands: lower case, without a final period. */
  readonly summary: string
  /** Starts a section of the help text. The following entries without a heading belong to it. */
  readonly heading?: string
  /** Whether the command runs when its parent is invoked without a subcommand. */
  readonly isDefault?: true
  /** Adds arguments, options, examples and action. Loaded only for the command that runs. */
  load?(): Promise<(command: Command) => void | Promise<void>>
}

/** Something that `ringset status` can show instead of the cluster's state. */
export interface StatusView {
  readonly examples: readonly string[]
  addOptions(command: Command): void
  /** Resolves with false if the parsed options do not select this view. */
  show(command: Command): Promise<boolean>
}

/** A feature's declaration. Each part is optional. */
export interface ToolFeature {
  /** The subcommands that the feature adds to core commands. */
  readonly commands?: readonly CommandEntry[]
  statusView?(): Promise<StatusView>
  doctor?(): Promise<FeatureProbe>
}
