import type { Prng } from '@ringset/base'
import { p2pSession, parseSession } from '@ringset/protocol'
import type { MessagePath } from './message-sample.ts'

/** Index offsets of a user's contacts within the group. */
const contactSteps = [1, 2, 7]

/** The pairs of users who write to each other, with their current sets. */
export class UserPairs {
  readonly #setOf: (key: string) => string
  readonly #paths: MessagePath[]

  /**
   * @param groups the groups of users who write to each other.
   * @param setOf returns the set that currently owns a routing key.
   */
  constructor(groups: readonly (readonly string[])[], setOf: (key: string) => string) {
    this.#setOf = setOf
    this.#paths = groups.flatMap(group => group.flatMap((uid, i) => this.#pathsOf(uid, group, i)))
  }

  /**
   * Adds a user with contacts in a group.
   * @param place the user's position in the group, which determines their contacts.
   */
  join(uid: string, group: readonly string[], place: number): readonly MessagePath[] {
    const paths = this.#pathsOf(uid, group, place)
    this.#paths.push(...paths)
    return paths
  }

  all(): readonly MessagePath[] {
    return this.#paths
  }

  /** A random pair. Returns the same object until a user or the session moves. */
  next(random: Prng): MessagePath {
    const index = random.below(this.#paths.length)
    const known = this.#paths[index]!
    const now = this.#pathOf(known.sender, known.receiver)
    const { senderSet, homeSet, receiverSet } = known
    const same =
      now.senderSet === senderSet && now.homeSet === homeSet && now.receiverSet === receiverSet
    if (same) return known
    this.#paths[index] = now
    return now
  }

  #pathsOf(uid: string, group: readonly string[], place: number): MessagePath[] {
    return contactSteps
      .map(step => group[(place + step) % group.length]!)
      .filter(other => other !== uid)
      .flatMap(other => [this.#pathOf(uid, other), this.#pathOf(other, uid)])
  }

  #pathOf(sender: string, receiver: string): MessagePath {
    const session = p2pSession(sender, receiver)
    return {
      session,
      sender,
      receiver,
      senderSet: this.#setOf(sender),
      homeSet: this.#setOf(parseSession(session).routingKey),
      receiverSet: this.#setOf(receiver)
    }
  }
}
