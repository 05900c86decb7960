import type { World } from './world.ts'

export const interfaces = ['SDK', 'LogicClient', 'Python', 'HTTP', 'gRPC', 'MQTT', 'CLI'] as const
export type Interface = (typeof interfaces)[number]

/** The measured part of an operation. It resolves with the number of units that it has handled. */
export type Job = () => Promise<number>

/** One row of the report. Operations with the same name do the same work, and are compared. */
export interface Operation {
  readonly name: string
  readonly via: Interface
  readonly unit: string
  /** The user whose sends are timed meanwhile, or false. By default, one who is not involved. */
  readonly bystander?: string | false
  /** Whether it deletes the team's history, so that later operations need a new cluster. */
  readonly isDestructive?: boolean
  /** If all chosen operations have this, the team's history is not imported. */
  readonly needsNoTeam?: boolean
  /** Whether it runs in a cluster with a PostgreSQL archive, whose CPU time is not included. */
  readonly needsArchive?: boolean
  /** The size of what the operation transfers. This is read after the job, and is not timed. */
  sizeBytes?(world: World): Promise<number>
  /** Creates what the job needs. This is not measured. */
  prepare(world: World): Promise<Job>
}

/** Ends the name of an operation that repeats another one on archived messages. */
export const inArchiveSuffix = ', in the archive'

/** Stands in a table of methods for a method that has no row of its own, and says why. */
export interface Excuse {
  readonly excuse: string
}

export const measuredIn = (operation: string): Excuse => ({ excuse: `measured in: ${operation}` })
export const needs = (what: string): Excuse => ({ excuse: `needs ${what}` })
export const local: Excuse = { excuse: 'sends no request of its own' }

/**
 * An operation that makes the same call `world.calls` times, after a warm-up.
 * @param callOf prepares one call. It gets a name that nothing in the cluster has yet.
 * @param isSlow whether a call takes as long as a hundred usual ones, as starting the CLI does.
 */
export function repeated(
  name: string,
  via: Interface,
  callOf: (world: World, fresh: string) => Promise<() => unknown>,
  isSlow = via === 'CLI'
): Operation {
  async function prepare(world: World): Promise<Job> {
    const count = isSlow ? Math.ceil(world.calls / 20) : world.calls
    for (let i = 0; i < count >> 2; i++) await (await callOf(world, world.freshName()))()
    const calls: (() => unknown)[] = []
    while (calls.length < count) calls.push(await callOf(world, world.freshName()))
    return async () => {
      for (const call of calls) await call()
      return count
    }
  }
  return { name, via, unit: 'call', prepare }
}

/** Fails the operation if it has not done all of its work. */
export function exactly(expected: number, actual: number): number {
  if (actual !== expected) throw new Error(`expected ${expected} units, but got ${actual}`)
  return actual
}

export const range = (length: number): number[] => Array.from({ length }, (_, i) => i)
