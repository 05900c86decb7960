import { RingsetError } from '@ringset/base'

/** The users and conversations of a benchmark. Users are numbered; the first ones are online. */
export type PopulationShape =
  /** A few users account for a large share of the conversations. */
  | { readonly users: number; readonly conversations: number; readonly online: number }
  /** Each user who is online has the same number of conversations. */
  | { readonly conversationsEach: number; readonly online: number }

/**
 * Shape parameter of the Pareto distribution. A tenth of the users start almost half of all
 * conversations.
 */
const paretoShape = 1.5
/** Maximum number of conversations that one user of a skewed population starts. */
const startedMax = 5_000
const goldenRatio = (Math.sqrt(5) - 1) / 2

export function uidOf(user: number): string {
  return `user-${user}`
}

/**
 * The pairs of users that have a conversation. A shape always gives the same pairs in the same
 * order. The users form a ring, and each starts conversations with the next users in the ring. Most
 * partners of a user who is online are therefore online too.
 */
export class ConversationGraph {
  readonly users: number
  readonly online: number
  /** The two members of each conversation. */
  readonly starters: Uint32Array
  readonly partners: Uint32Array

  /** Throws INVALID_ARGUMENT if the users cannot have that many conversations. */
  constructor(shape: PopulationShape) {
    const { users, started, partnerOf } = 'users' in shape ? skewed(shape) : uniform(shape)
    const count = started.reduce((sum, one) => sum + one, 0)
    this.users = users
    this.online = shape.online
    this.starters = new Uint32Array(count)
    this.partners = new Uint32Array(count)
    let at = 0
    for (const [user, own] of started.entries()) {
      for (let i = 0; i < own; i++) {
        this.starters[at] = user
        this.partners[at++] = partnerOf(user, i)
      }
    }
  }

  get conversations(): number {
    return this.starters.length
  }

  /** Indexes of the conversations whose members are both online. */
  onlineConversations(): number[] {
    const found: number[] = []
    for (let i = 0; i < this.conversations && this.starters[i]! < this.online; i++) {
      if (this.partners[i]! < this.online) found.push(i)
    }
    return found
  }

  /** Returns each online user's conversation count, in ascending order. */
  onlineCounts(): Uint32Array {
    const counts = new Uint32Array(this.users)
    for (const members of [this.starters, this.partners])
      for (const member of members) counts[member]!++
    return counts.slice(0, this.online).sort()
  }
}

interface GraphPlan {
  readonly users: number
  /** Number of conversations that each user starts. */
  readonly started: Uint32Array
  partnerOf(user: number, index: number): number
}

/**
 * The maximum ring distance between partners. Beyond it, both could start the same conversation.
 */
function distanceMax(users: number): number {
  return Math.floor((users - 1) / 2)
}

/**
 * Plans a uniform population. Conversations that do not fit into the ring of online users are with
 * additional, offline users.
 */
function uniform(shape: { conversationsEach: number; online: number }): GraphPlan {
  const { conversationsEach, online } = shape
  const inRing = Math.min(Math.floor(conversationsEach / 2), distanceMax(online))
  const offline = conversationsEach - 2 * inRing
  return {
    users: online + offline,
    started: new Uint32Array(online).fill(inRing + offline),
    partnerOf: (user, i) => (i < inRing ? (user + 1 + i) % online : online + i - inRing)
  }
}

function skewed(shape: { users: number; conversations: number; online: number }): GraphPlan {
  const { users, conversations, online } = shape
  const most = Math.min(startedMax, distanceMax(users))
  if (online > users) {
    throw new RingsetError(
      'INVALID_ARGUMENT',
      `the number of online users (${online}) exceeds the total number of users (${users})`
    )
  }
  if (conversations > users * most) {
    const text = `${users} users can have at most ${users * most} conversations`
    throw new RingsetError('INVALID_ARGUMENT', text)
  }
  // Multiples of the golden ratio spread the quantiles evenly over every range of users.
  const weights = Float64Array.from({ length: users }, (_, user) => {
    return (1 - (((user + 1) * goldenRatio) % 1)) ** (-1 / paretoShape)
  })
  const started = new Uint32Array(users)
  const distribute = (scale: number): number => {
    let sum = 0
    for (let user = 0; user < users; user++) {
      started[user] = Math.min(most, Math.floor(weights[user]! * scale))
      sum += started[user]!
    }
    return sum
  }
  let low = 0
  let high = most
  for (let step = 0; step < 40; step++) {
    const middle = (low + high) / 2
    if (distribute(middle) <= conversations) low = middle
    else high = middle
  }
  let missing = conversations - distribute(low)
  for (let user = 0; missing > 0; user = (user + 1) % users) {
    if (started[user] === most) continue
    started[user]!++
    missing--
  }
  return { users, started, partnerOf: (user, i) => (user + 1 + i) % users }
}
