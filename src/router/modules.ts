/*
 * The list of modules, and what is derived from it. No other file imports a module's declaration.
 */

import { addDeclared } from '#kernel/module.ts'
import { subjects } from './conversation/conversation.ts'
import type { RouterState } from './conversation/router-state.ts'
import type { Term } from './conversation/term.ts'
import type { KernelPorts } from './kernel/kernel.ts'
import { kernel } from './kernel/kernel.ts'
import type { HandlerTable } from './kernel/leader/requests/handler.ts'
import type { RouterModule } from './kernel/module.ts'
import { erasureModule } from './modules/erasure/erasure.ts'
import { journalModule } from './modules/journal/journal.ts'
import type { EventOptions } from './modules/journal/leader/event-options.ts'
import type { NotificationOptions } from './modules/notifications/leader/notification-term.ts'
import { notificationsModule } from './modules/notifications/notifications.ts'
import { roomsModule } from './modules/rooms/rooms.ts'
import type { SearchFiles } from './modules/search/leader/index/search-files.ts'
import { searchModule } from './modules/search/search.ts'
import { statisticsModule } from './modules/statistics/statistics.ts'

/** Each comes after those whose tables or shares it needs. */
const modules = [
  searchModule,
  roomsModule,
  notificationsModule,
  journalModule,
  erasureModule,
  statisticsModule
] as const

/** The intersection of the members of a union. */
type All<T> = (T extends unknown ? (one: T) => void : never) extends (all: infer I) => void
  ? I
  : never
type Declared = typeof kernel | (typeof subjects)[number] | (typeof modules)[number]
type Built = ReturnType<Declared['leader']>
type Each<T, K extends string> = T extends { readonly [P in K]: infer V } ? V : never

/** All tables. */
export type FullState = RouterState & All<ReturnType<Each<Declared, 'tables'>>>

/** What the process gives the modules. */
export interface ModuleSettings {
  readonly eventOptions: EventOptions
  readonly notifications: NotificationOptions | undefined
  readonly searchFiles: SearchFiles | undefined
}

/** Does not compile unless each kind of request has a handler. */
type Complete<Table extends HandlerTable> = Table

/** A term with everything that the declarations share. */
export type FullTerm = KernelPorts &
  Term &
  ModuleSettings & {
    readonly handlers: Complete<All<Each<Built, 'handlers'>>>
    readonly machine: FullState & { readonly appliedAtMs: number | undefined }
  } & All<Each<Built, 'shares'>>

/** The declarations besides the kernel's. They do not compile if one needs what none provides. */
export const declarations: readonly RouterModule<FullState, FullTerm>[] = [...subjects, ...modules]

/** All commands of a router's log, by name. */
export const commands = addDeclared(
  {} as All<Each<Declared, 'commands'>>,
  ...[kernel, ...declarations].map(declared => declared.commands)
)
