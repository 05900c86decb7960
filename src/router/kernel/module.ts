/*
 * A router is assembled from declarations of one shape: the kernel's, the conversation's, and one
 * for each module. The table of commands, the catalog of rows, the request handlers and the steps
 * of a turn are all derived from them. docs/internals/extending.md has an example.
 */

import { assert } from '@ringset/base'
import type { WorkKind } from '@ringset/base/collections'
import type { EndpointId } from '@ringset/protocol'
import type { KindName, Packet } from '@ringset/protocol/packets'
import type { HandlerTable } from './leader/requests/handler.ts'
import type { Task } from './leader/tasks.ts'
import type { Handler } from './state/commands/command.ts'

/** `State` and `Term` are what it needs. The router does not compile if nobody provides them. */
export interface RouterModule<State = never, Term = never> {
  /** Constructs its tables, which become fields of the state. */
  readonly tables?: (state: State) => object
  /** Its log commands, by name. */
  readonly commands?: Readonly<Record<string, Handler<State>>>
  /** Returns the functions that the conversation calls while it applies an entry: see `Hooks`. */
  readonly hooks?: (state: State) => object
  /** Builds what a leader needs for one term. */
  readonly leader: (term: Term) => Leader
}

/** Adds the named things of some declarations to `all`. No two may use one name. */
export function addDeclared<T extends object>(all: T, ...declared: (object | undefined)[]): T {
  for (const named of declared) {
    const taken = Object.keys(named ?? {}).find(name => name in all)
    assert(taken === undefined, 'each name is declared once', { name: taken ?? '' })
    Object.assign(all, named)
  }
  return all
}

/** Handles one-way packets, and requests between routers. They may throw RingsetError. */
export type PacketHandlers = {
  readonly [K in KindName]?: (from: EndpointId, received: Packet<K>) => void
}

/** A module's share of a term. */
export interface Leader<Listener extends object = object> {
  /** The router calls the parts of one module in this order. */
  readonly parts?: readonly LeaderPart[]
  readonly tasks?: readonly Task[]
  readonly handlers?: Partial<HandlerTable>
  readonly packets?: PacketHandlers
  /** Observes the entries that are applied during the term, on followers too. */
  readonly on?: Listener
  /** Becomes part of the term, for the modules that are built later and for status reports. */
  readonly shares?: object
}

/**
 * A component that takes part in the router's turns. A turn calls `submit`, flushes the replica,
 * and then calls `resume` and `flush`. Work that can be written as straight code is a `Task`.
 */
export interface LeaderPart {
  /** Called on a leader, once all parts of the term exist. */
  start?(): void
  /** Called when the term ends, to answer the callers that are still waiting. */
  end?(): void
  /** Called when the process adopts a newer routing table. */
  onTable?(): void
  /** Called before `onTable` if the new table adds a split, which changes some names' slots. */
  onSplit?(): void
  /** Handles timeouts, only while the set is open. See `Ticking`. */
  tick?(nowMs: number): number
  readonly workKind?: WorkKind
  /** The router calls `submit`, `resume` and `flush` only while this is true. */
  readonly hasWork?: boolean
  /** Submits this turn's commands and reads. May be called several times. */
  submit?(): void
  /** Whether `submit` could add more, now that the replica has taken the last entry. */
  readonly maySubmit?: boolean
  /**
   * Continues work that has waited for entries to be applied, only while the set is open.
   * @returns true if there may be new commands: the router then calls `submit` again.
   */
  resume?(): boolean
  /** Sends the packets of this turn. */
  flush?(): void
}

/**
 * Merges listeners into one that calls each of them, in order. An event with a single listener
 * costs no extra call.
 */
export function mergeListeners<T extends object>(listeners: readonly (T | undefined)[]): T {
  type Listen = (...facts: unknown[]) => void
  const merged: Record<string, Listen> = {}
  for (const [event, next] of listeners.flatMap(one => Object.entries<Listen>({ ...one }))) {
    const earlier = merged[event]
    merged[event] =
      earlier === undefined
        ? next
        : (...facts) => {
            earlier(...facts)
            next(...facts)
          }
  }
  return merged as T
}
