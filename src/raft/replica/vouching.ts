/*
 * Prevents a replica from voting with less data than it once had.
 *
 * An empty disk, or an older copy of the data, passes all local checks. Together with a lagging
 * peer, such a replica could elect a leader that lacks committed entries. Only other replicas can
 * detect the loss. So each replica regularly reports its *mark* (its durable term and last entry),
 * and its peers store it. A starting replica sends its mark as a *claim*, and a peer *vouches* for
 * it if the peer has not seen a later mark.
 *
 * The invariant: a replica participates (votes, campaigns and counts for commits) only if one of
 * these holds. Until then replica.ts keeps it in quarantine (../quarantine.ts).
 * - It is `returning` with data, and a majority, itself included, has vouched for it.
 * - It is `new`, and was present at the group's *founding* with the same *incarnation*, a random
 *   number that is lost together with the disk.
 * - A leader has *healed* it, that is, brought it up to date.
 *
 * The voter with the lowest id founds the group when all configured replicas confirm that they are
 * new. A majority is not enough: two wiped replicas could found a group beside the third.
 *
 * A loss goes undetected here if no reachable peer knows a later mark, as in a group of one, or
 * when all disks are rolled back together. docs/internals/lineage.md covers those cases.
 */

import type { Log, Random } from '@ringset/base'
import { jointVote } from '../quorum.ts'
import type {
  DurableMark,
  Founder,
  Membership,
  PeerRecord,
  RaftMessage,
  ReplicaId,
  Standing,
  StandingRecord,
  Verdict
} from '../types.ts'
import type { ReplicaStore } from './store.ts'

export interface VouchingPorts {
  readonly id: ReplicaId
  readonly store: ReplicaStore
  /** The initial voters, used if the group has never run. */
  readonly founders: readonly ReplicaId[]
  /**
   * Other configured replicas, which join the group later. They must be new at the founding too:
   * otherwise the group has grown, and its founders have lost their disks.
   */
  readonly joiners?: readonly ReplicaId[]
  /** The membership with which the replica starts. */
  readonly membership: Membership
  readonly random: Random
  readonly log: Log
  /** The current membership. */
  members(): Membership
  /** The highest index that a peer has acknowledged in this term, if this replica is the leader. */
  acknowledged(peer: ReplicaId): number
  send(message: RaftMessage): void
  /** Lets this replica participate from now on. */
  trust(): void
  /** Keeps this replica from participating until a leader has healed it. */
  distrust(): void
}

type Claim = Extract<RaftMessage, { type: 'claim' }>
type ClaimAnswer = Extract<RaftMessage, { type: 'claimAnswer' }>

/** The token of a claim that only reports a mark, and gets no response. */
const reportOnly = 0
const nothing: DurableMark = { term: 0, lastTerm: 0, lastIndex: 0 }

/** Interval in ticks between a waiting replica's claims, and between a member's state reports. */
const claimEveryTicks = 5
const markEveryTicks = 50

/** Sends this replica's claims about its durable state, and verifies those of its peers. */
export class Vouching {
  readonly #ports: VouchingPorts
  readonly #startMark: DurableMark
  /** A nonce that binds responses to this process run and to one round of the founding. */
  #token: number
  readonly #peers = new Map<ReplicaId, PeerRecord>()
  #standing: Standing
  #incarnation: number
  #member: boolean
  #rivals: readonly ReplicaId[]
  /** Whether the record of this replica's presence at the founding is being written to disk. */
  #joining = false
  #currentMark: DurableMark
  #reported: DurableMark
  #recordsChanged = false
  #claimTicks = claimEveryTicks
  #markTicks = 0
  /**
   * Whether the data found at startup still matters. It stops mattering once a leader has healed
   * the replica, or if the replica was present at the founding.
   */
  #startMatters = true
  /** Peers that have confirmed that this replica's startup state is not stale. */
  readonly #vouchers = new Map<ReplicaId, true>()
  /**
   * The new replicas' incarnations, and the replicas that confirmed in the second round that they
   * are still new. Only the founder tracks these.
   */
  readonly #met = new Map<ReplicaId, number>()
  readonly #confirmed = new Set<ReplicaId>()

  constructor(ports: VouchingPorts) {
    const { store, random, membership } = ports
    const { standing, quarantine, hardState } = store.recovered
    this.#ports = ports
    this.#token = random.id48()
    this.#incarnation = standing?.incarnation ?? random.id48()
    for (const peer of standing?.peers ?? []) this.#peers.set(peer.id, peer)
    this.#rivals = standing?.rivals ?? []
    const lastIndex = store.lastIndex()
    // If there is no standing record, a non-empty log implies membership: it was written by a
    // version that did not store such records.
    this.#member = standing?.member ?? lastIndex > 0
    this.#startMark = { term: hardState.term, lastTerm: store.term(lastIndex) ?? 0, lastIndex }
    this.#currentMark = this.#startMark
    this.#reported = this.#startMark
    if (quarantine !== undefined) this.#standing = 'waiting'
    else if (!this.#member) this.#standing = lastIndex > 0 ? 'waiting' : 'new'
    else this.#standing = this.#vouchedFor(membership) ? 'member' : 'returning'
    if (standing === undefined) this.#write(true, () => {})
  }

  get standing(): Standing {
    return this.#standing
  }

  get incarnation(): number {
    return this.#incarnation
  }

  /** Whether this replica may have forgotten a vote or a term: see `readForPeer`. */
  get amnesiac(): boolean {
    return !this.#member || this.#standing === 'returning'
  }

  /** Records that the durable state of this replica has advanced. */
  reached(term: number, lastTerm: number, lastIndex: number): void {
    this.#currentMark = { term, lastTerm, lastIndex }
  }

  tick(ticks: number): void {
    this.#claimTicks += ticks
    this.#markTicks += ticks
    if (this.#needsToClaim() && this.#claimTicks >= claimEveryTicks) {
      this.#claimTicks = 0
      if (this.#standing === 'new' && this.#mayFound()) this.#foundIfConfirmed()
      this.#sendClaims()
    }
    if (this.#markTicks >= markEveryTicks) {
      this.#markTicks = 0
      this.#storeAndReportMarks()
    }
  }

  peerUp(id: ReplicaId): void {
    if (this.#needsToClaim()) this.#sendClaim(id, this.#token, this.#startMark)
  }

  #onClaim(claim: Claim): void {
    const evidence = this.#evidence(claim)
    const verdict = this.#judge(claim, evidence)
    if (verdict === 'sound' && claim.standing !== 'new') this.#remember(claim)
    if (claim.token === reportOnly) return
    this.#ports.send({
      type: 'claimAnswer',
      from: this.#ports.id,
      to: claim.from,
      term: this.#currentMark.term,
      token: claim.token,
      verdict,
      evidence,
      standing: this.#standing,
      incarnation: this.#incarnation,
      founders: claim.standing === 'new' && verdict === 'sound' ? this.#founders() : []
    })
  }

  #onAnswer(answer: ClaimAnswer): void {
    if (answer.token !== this.#token || this.#standing === 'waiting') return
    if (this.#mayFound()) this.#recordFoundingAnswer(answer)
    if (this.#standing !== 'new') this.#onVerdict(answer)
    else if (answer.verdict === 'sound') {
      this.#rememberFounders(answer.founders)
      this.#join()
    }
  }

  /**
   * Records that a leader has healed this replica.
   * @returns the record to store in the write that ends the quarantine.
   */
  healed(): StandingRecord {
    this.#takePart()
    return this.#record()
  }

  /** Stores the rivals that `LineageGuard` has found, as part of this replica's record. */
  storeRivals(rivals: readonly ReplicaId[]): void {
    this.#rivals = rivals
    this.#write(true, () => {})
  }

  /** Discards all peer records, because they refer to an abandoned history. */
  forgetPeers(): void {
    this.#peers.clear()
    this.#rivals = []
  }

  /** Keeps this replica from participating until a leader has healed it, even after a restart. */
  awaitHealing(): void {
    this.#member = false
    this.#standing = 'waiting'
    // Take a new incarnation, so that peers no longer vouch for this replica as a founder.
    this.#incarnation = this.#ports.random.id48()
    this.#write(true, () => {})
    this.#ports.distrust()
  }

  step(message: Claim | ClaimAnswer): void {
    if (message.type === 'claim') this.#onClaim(message)
    else this.#onAnswer(message)
  }

  #needsToClaim(): boolean {
    return this.#standing === 'new' || this.#standing === 'returning' || this.#mayFound()
  }

  #sendClaims(): void {
    const asked = new Set([...this.others(), ...(this.#mayFound() ? this.#foundingPeers() : [])])
    for (const id of asked) this.#sendClaim(id, this.#token, this.#startMark)
  }

  /** The replicas that must confirm a founding. */
  #foundingPeers(): ReplicaId[] {
    const { founders, joiners = [], id } = this.#ports
    return [...founders, ...joiners].filter(other => other !== id)
  }

  #judge(claim: Claim, evidence: DurableMark): Verdict {
    if (this.#standing === 'new' || this.#standing === 'waiting') return 'unknown'
    if (claim.standing === 'waiting') return 'unknown'
    const { incarnation } = this.#peers.get(claim.from) ?? {}
    if (claim.standing === 'new' && incarnation !== claim.incarnation) return 'lost'
    return isBehind(claim, evidence) ? 'lost' : 'sound'
  }

  /** The claimant's latest durable state, as far as this replica knows. */
  #evidence({ from, standing }: Claim): DurableMark {
    const { term, lastTerm, lastIndex } = this.#peers.get(from) ?? nothing
    const reported = { term, lastTerm, lastIndex }
    const index = standing === 'returning' ? this.#ports.acknowledged(from) : 0
    if (index === 0) return reported
    const counted = {
      term: this.#currentMark.term,
      lastTerm: this.#ports.store.term(index) ?? this.#currentMark.lastTerm,
      lastIndex: index
    }
    return isBehind(reported, counted) ? counted : reported
  }

  #remember({ from: id, term, lastTerm, lastIndex }: Claim): void {
    const known = this.#peers.get(id)
    const mark = { term, lastTerm, lastIndex }
    if (known !== undefined && !isBehind(known, mark)) return
    this.#peers.set(id, { id, incarnation: known?.incarnation ?? 0, ...mark })
    this.#recordsChanged = true
  }

  #onVerdict({ from, verdict, evidence }: ClaimAnswer): void {
    if (verdict === 'unknown' || !this.#startMatters || this.#vouchers.has(from)) return
    // Ignore a `lost` verdict if this member has since caught up with the state that the peer
    // remembers. Either the claim was delayed while the replica made progress, or it has regained
    // what it had lost.
    const obsolete = this.#standing === 'member' && !isBehind(this.#currentMark, evidence)
    if (verdict === 'lost' && !obsolete) {
      this.#ports.log.error('replica_behind_itself', { witness: from, ...this.#startMark })
      this.awaitHealing()
      return
    }
    this.#vouchers.set(from, true)
    if (this.#standing !== 'returning' || !this.#vouchedFor(this.#ports.members())) return
    this.#standing = 'member'
    this.#ports.trust()
  }

  #vouchedFor({ voters, outgoing }: Membership): boolean {
    const votes = new Map<ReplicaId, boolean>(this.#vouchers).set(this.#ports.id, true)
    return jointVote(voters, outgoing, votes) === 'won'
  }

  /**
   * Whether this replica may found the group: it has the lowest id, and has not begun to use its
   * log. It may found the group more than once, because another founder may have lost its disk in
   * the meantime.
   */
  #mayFound(): boolean {
    if (this.#joining || this.#standing === 'waiting') return false
    if (this.#currentMark.lastIndex > 0 || (this.#member && this.#currentMark.term > 0))
      return false
    // A sole founder with a nonzero term once belonged to a group, and has discarded its log.
    if (this.#currentMark.term > 0 && this.#foundingPeers().length === 0) return false
    return this.#ports.id === Math.min(...this.#ports.founders)
  }

  /**
   * Records a peer's response for the founding, which takes two rounds. The first collects all
   * incarnations, and in the second each peer confirms that it is still new. With one round, a peer
   * could meanwhile have participated through an earlier founding, and then lost its disk.
   */
  #recordFoundingAnswer({ from, standing, incarnation }: ClaimAnswer): void {
    if (standing !== 'new') {
      this.#met.delete(from)
      this.#confirmed.clear()
    } else if (this.#met.get(from) === incarnation) {
      this.#confirmed.add(from)
      this.#foundIfConfirmed()
    } else {
      this.#met.set(from, incarnation)
      this.#confirmed.clear()
      this.#token = this.#ports.random.id48()
      if (this.#met.size === this.#foundingPeers().length) this.#sendClaims()
    }
  }

  #foundIfConfirmed(): void {
    const { founders, id, log } = this.#ports
    const others = founders.filter(founder => founder !== id)
    if (!this.#foundingPeers().every(other => this.#confirmed.has(other))) return
    this.#rememberFounders(others.map(other => ({ id: other, incarnation: this.#met.get(other)! })))
    this.#confirmed.clear()
    this.#token = this.#ports.random.id48()
    log.info('group_founded', { founders: founders.join(' ') })
    this.#join()
  }

  #founders(): Founder[] {
    return [...this.#peers.values()].filter(({ incarnation }) => incarnation !== 0)
  }

  /**
   * Stores who took part in the founding, so that the founders can vouch for each other while the
   * first founder is down.
   */
  #rememberFounders(founders: readonly Founder[]): void {
    for (const { id, incarnation } of founders) {
      if (id === this.#ports.id) continue
      const { term, lastTerm, lastIndex } = this.#peers.get(id) ?? nothing
      this.#peers.set(id, { id, incarnation, term, lastTerm, lastIndex })
    }
  }

  /**
   * Records that this replica was present at the founding. It participates once the record is
   * durable.
   */
  #join(): void {
    if (this.#joining) return
    this.#joining = true
    this.#write(true, () => {
      this.#joining = false
      if (this.#standing === 'waiting') return
      this.#takePart()
      this.#ports.trust()
    })
  }

  #takePart(): void {
    this.#member = true
    this.#standing = 'member'
    this.#startMatters = false
  }

  #storeAndReportMarks(): void {
    if (this.#recordsChanged) {
      this.#recordsChanged = false
      this.#write(false, () => {})
    }
    if (this.#standing !== 'member') return
    const reported = this.#reported
    this.#reported = this.#currentMark
    for (const id of this.others()) {
      const unconfirmed = this.#startMatters && !this.#vouchers.has(id)
      if (unconfirmed) this.#sendClaim(id, this.#token, this.#startMark)
      else if (isBehind(reported, this.#currentMark))
        this.#sendClaim(id, reportOnly, this.#currentMark)
    }
  }

  #sendClaim(to: ReplicaId, token: number, mark: DurableMark): void {
    this.#ports.send({
      type: 'claim',
      from: this.#ports.id,
      to,
      token,
      standing: this.#standing,
      incarnation: this.#incarnation,
      ...mark
    })
  }

  /** The other members of the group. */
  others(): ReplicaId[] {
    const { voters, outgoing, learners } = this.#ports.members()
    const all = new Set([...voters, ...outgoing, ...learners])
    all.delete(this.#ports.id)
    return [...all]
  }

  #record(): StandingRecord {
    return {
      incarnation: this.#incarnation,
      member: this.#member || this.#joining,
      peers: [...this.#peers.values()],
      ...(this.#rivals.length > 0 && { rivals: this.#rivals })
    }
  }

  #write(sync: boolean, done: () => void): void {
    this.#ports.store.write({ standing: this.#record(), sync }, done)
  }
}

/**
 * Whether one durable state is older than another. Terms and logs only grow (Raft §5.4.1 uses the
 * same order).
 */
function isBehind(mark: DurableMark, other: DurableMark): boolean {
  if (mark.term < other.term || mark.lastTerm < other.lastTerm) return true
  return mark.lastTerm === other.lastTerm && mark.lastIndex < other.lastIndex
}
