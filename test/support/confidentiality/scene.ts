import type { Place } from './rules.ts'
import type { Caller, World } from './world.ts'

/** Who makes a request, and what it targets. */
export interface Scene {
  readonly world: World
  readonly caller: Caller
  /** The user as whom the request acts: the caller, or the victim. */
  readonly uid: string
  /** The source of all ids. */
  readonly place: Place
  /** The conversation that the request names: that of `place`, or one of the caller. */
  readonly session: string
  /** Contains the caller's marker. */
  readonly text: string
}

/**
 * The values of a field. The plain request has the first one, and each other one makes an
 * additional request. Undefined omits the field if it is optional.
 */
export type Values = (scene: Scene) => readonly unknown[]
