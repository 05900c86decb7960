import type { ByteWriter } from '@ringset/base/encoding'
import type { Attempt, Rows, StateMachine } from '@ringset/raft'
import { addDeclared } from '#kernel/module.ts'
import { conversationRules } from './conversation/conversation.ts'
import type { Hooks } from './conversation/hooks.ts'
import type { MachineListener } from './conversation/router-state.ts'
import { RouterState } from './conversation/router-state.ts'
import { mergeListeners } from './kernel/module.ts'
import type { FieldsOf } from './kernel/state/commands/command.ts'
import { CommandTable } from './kernel/state/commands/command-table.ts'
import { Machine } from './kernel/state/machine.ts'
import { RowAudit } from './kernel/state/row-audit.ts'
import type { RowReader } from './kernel/state/rows/row-table.ts'
import type { ConversationRules } from './kernel/state/rules.ts'
import type { FullState } from './modules.ts'
import { commands, declarations } from './modules.ts'

/** The commands by number. */
export const commandTable = new CommandTable<FullState>(Object.values(commands))

/** The modules add their tables in the constructor. */
const StateWithModules = RouterState as abstract new () => FullState

/** The Raft state machine of a set, with the tables and commands of all modules: see `Machine`. */
export class RouterMachine extends StateWithModules implements StateMachine {
  readonly rules: ConversationRules = conversationRules(this)
  readonly hooks: Hooks
  readonly #machine: Machine<FullState> = new Machine<FullState>(this, commandTable)

  /**
   * @param listener observes the entries. A router replaces it in each term.
   * @param cacheBytes the total size of the decoded-row caches.
   */
  constructor(listener: MachineListener = {}, cacheBytes?: number) {
    super()
    this.catalog.cacheBytes = cacheBytes ?? this.catalog.cacheBytes
    this.listener = listener
    for (const { tables } of declarations) addDeclared(this, tables?.(this))
    this.hooks = mergeListeners(declarations.map(({ hooks }) => hooks?.(this)))
  }

  /** See `Machine.appliedAtMs`. */
  get appliedAtMs(): number | undefined {
    return this.#machine.appliedAtMs
  }

  apply(index: number, data: Buffer, rows: Rows): unknown[] {
    return this.#machine.apply(index, data, rows)
  }

  plan(data: Buffer, rows: RowReader, attempt: Attempt): void {
    this.#machine.plan(data, rows, attempt)
  }

  reset(): void {
    this.#machine.reset()
  }

  isHousekeeping(data: Buffer): boolean {
    return commandTable.isHousekeeping(data)
  }
}

type Commands = typeof commands
/** The commands that have a layout. `writeAppend` and `writeImport` encode the others. */
export type CommandName = {
  [K in keyof Commands]: Commands[K] extends { layout: unknown } ? K : never
}[keyof Commands]

/** Writes a command by its name, for the tools and tests that build log entries. */
export function writeCommand<K extends CommandName>(
  writer: ByteWriter,
  name: K,
  fields: FieldsOf<Commands[K]>
): void {
  commands[name].write(writer, fields as never)
}

/** Creates an audit of one set's rows that knows the kinds of all modules. */
export const createRowAudit = (): RowAudit => new RowAudit(new RouterMachine().catalog.kinds())
