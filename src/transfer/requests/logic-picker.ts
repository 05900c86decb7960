import type { Clock } from '@ringset/base'
import { crc32OfString } from '@ringset/base/encoding'
import { type EndpointId, logicEndpoint } from '@ringset/protocol'
import { type CanaryRule, isDrained, type TableView } from '@ringset/routing-table'
import { CanaryRules } from '@ringset/routing-table/handlers'

/** After a failed or unanswered attempt, a logic is avoided for this long. */
const suspectMs = 2_000

type PickerEnv = Pick<Clock, 'nowMs'> & { table(): TableView }

interface Candidate {
  readonly endpoint: EndpointId
  readonly local: boolean
  readonly version: string
  readonly drained: boolean
  down: boolean
  suspectUntilMs: number
}

const unknownBefore = { down: false, suspectUntilMs: 0 }
const noRules: readonly CanaryRule[] = []

/**
 * Penalties for each reason to avoid a logic. A version mismatch outweighs a recent refusal, but
 * not a sign that a logic is down, because a canary rule must never leave a user without service.
 * The same applies to a zone drain, which takes priority over a canary rule.
 */
const penalties = { remote: 1, avoid: 2, version: 4, drained: 8, suspect: 16, down: 32 } as const

/**
 * Chooses a logic of the gateway's set. It must have the version that the table's rules require for
 * the user. A logic in the same process is preferred. Otherwise a user always gets the same logic,
 * because messages could overtake each other on two paths. Suspected logics come last.
 */
export class LogicPicker {
  readonly #env: PickerEnv
  readonly #setId: string
  readonly #nodeId: string
  #candidates: Candidate[] = []
  #ruled = noRules
  #rules = new CanaryRules(noRules)

  constructor(env: PickerEnv, setId: string, nodeId: string) {
    this.#env = env
    this.#setId = setId
    this.#nodeId = nodeId
    this.onTable()
  }

  onTable(): void {
    const view = this.#env.table()
    const { grey: canary = noRules } = view.table ?? {}
    if (canary !== this.#ruled) {
      this.#ruled = canary
      this.#rules = new CanaryRules(canary)
    }
    const known = new Map(this.#candidates.map(candidate => [candidate.endpoint, candidate]))
    this.#candidates = []
    for (const { id, nodeId, state, version } of view.set(this.#setId)?.logics ?? []) {
      const local = nodeId === this.#nodeId
      // A logic in this process is available, whatever its state in the table.
      if (state !== 'up' && !(local && state === 'down')) continue
      const endpoint = logicEndpoint(id)
      const { down, suspectUntilMs } = known.get(endpoint) ?? unknownBefore
      const drained = isDrained(view.table, nodeId)
      this.#candidates.push({ endpoint, local, version, drained, down, suspectUntilMs })
    }
  }

  onPeer(peer: EndpointId, up: boolean): void {
    for (const candidate of this.#candidates) {
      if (candidate.endpoint !== peer) continue
      candidate.down = !up
      if (up) candidate.suspectUntilMs = 0
    }
  }

  answered(endpoint: EndpointId): void {
    for (const candidate of this.#candidates) {
      if (candidate.endpoint === endpoint) candidate.suspectUntilMs = 0
    }
  }

  failed(endpoint: EndpointId): void {
    for (const candidate of this.#candidates) {
      if (candidate.endpoint === endpoint) {
        candidate.suspectUntilMs = this.#env.nowMs() + suspectMs
      }
    }
  }

  /** @param avoid a logic to choose only if there is no alternative. */
  pick(uid: string, avoid: EndpointId): EndpointId | undefined {
    if (this.#candidates.length === 1) return this.#candidates[0]!.endpoint
    const now = this.#env.nowMs()
    const rules = this.#rules
    const match = rules.of(uid)
    let best: Candidate | undefined
    let bestRank = Number.POSITIVE_INFINITY
    for (const candidate of this.#candidates) {
      let rank = candidate.local ? 0 : penalties.remote
      if (candidate.endpoint === avoid) rank += penalties.avoid
      if (!rules.none && !rules.fits(candidate.version, match)) rank += penalties.version
      if (candidate.drained) rank += penalties.drained
      if (candidate.suspectUntilMs > now) rank += penalties.suspect
      if (candidate.down) rank += penalties.down
      if (rank > bestRank || (rank === bestRank && !outweighs(uid, candidate, best!))) continue
      best = candidate
      bestRank = rank
    }
    return best?.endpoint
  }

  /**
   * Whether the logic runs a different version from the one that the rules require for the user.
   */
  isStandIn(uid: string, endpoint: EndpointId): boolean {
    const rules = this.#rules
    if (rules.none) return false
    const logic = this.#candidates.find(candidate => candidate.endpoint === endpoint)
    return logic !== undefined && !rules.fits(logic.version, rules.of(uid))
  }
}

function outweighs(uid: string, candidate: Candidate, other: Candidate): boolean {
  return weightOf(uid, candidate.endpoint) > weightOf(uid, other.endpoint)
}

/**
 * Rendezvous hashing (Thaler and Ravishankar, 1998): the highest weight wins. When a logic is added
 * or removed, only that logic's users are reassigned.
 */
function weightOf(uid: string, endpoint: EndpointId): number {
  const sum = crc32OfString(`${uid} ${endpoint}`)
  // Mix the checksum, because the checksums of two similar names differ in the same bits for all
  // users.
  const mixed = Math.imul(sum ^ (sum >>> 16), 0x85ebca6b)
  return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35) >>> 0
}
