/*
 * The router as a role: it connects the state machine to a Raft replica, builds a term whenever the
 * leadership changes, and passes packets, ticks and turns on to that term.
 */

import { RingsetError, withDefaults } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import {
  Announcer,
  actorOf,
  arbitersOf,
  type EndpointId,
  isFrom,
  type Role,
  type RoleEnv,
  routerEndpoint
} from '@ringset/protocol'
import {
  isRequest,
  type Packet,
  type PayloadOf,
  packet,
  priorities
} from '@ringset/protocol/packets'
import { confinedPrefixOf } from '@ringset/protocol/server'
import type { RaftMessage, ReplicaApi, StateMachine } from '@ringset/raft'
import {
  DamageGuard,
  damagedKey,
  decodeRaftMessage,
  encodeRaftMessage,
  mayOvertake
} from '@ringset/raft'
import type { KernelPorts, KernelShares } from './kernel.ts'
import { kernel } from './kernel.ts'
import { Admission } from './leader/admission.ts'
import type { Fence } from './leader/fence/fence.ts'
import { WarmUp } from './leader/fence/warm-up.ts'
import type { KernelHost } from './leader/host.ts'
import { LeaderHints } from './leader/leader-hints.ts'
import { Listing } from './leader/listing.ts'
import { Proposals } from './leader/proposals.ts'
import { Proposer } from './leader/proposer.ts'
import { isAnswer, Replies } from './leader/replies.ts'
import { ElectionQueue } from './leader/requests/election-queue.ts'
import type { HandledKind, HandlerTable } from './leader/requests/handler.ts'
import { handlerFor, isWrite } from './leader/requests/handler.ts'
import { RunningTerm } from './leader/running-term.ts'
import { SessionRoutes } from './leader/session-routes.ts'
import { SetCalls, SetLinks } from './leader/set-calls.ts'
import { Tasks } from './leader/tasks.ts'
import type { LeaderRules } from './leader/term.ts'
import { entryTimeMs } from './leader/time-cuts.ts'
import { defaultRouterLimits } from './limits.ts'
import type { Leader, RouterModule } from './module.ts'
import { addDeclared } from './module.ts'
import { refoundIfChosen } from './moves/recovery/set-resumption.ts'
import type { KernelOptions } from './options.ts'
import type { CommandTable } from './state/commands/command-table.ts'
import type { KernelState } from './state/kernel-state.ts'
import type { RowReader } from './state/rows/row-table.ts'

/** Hops per request. At the limit: `BAD_PACKET`. */
const hopsMax = 3
/** Timeout for transferring leadership during shutdown. */
const handOverMs = 3_000

/** What the kernel needs from the rest of the router. `Term` has everything that is shared. */
export interface Assembly<Term> {
  readonly machine: KernelState & StateMachine
  readonly commands: CommandTable
  /** Returns what the other declarations need in their host. */
  extendHost(host: KernelHost): object
  /** Is called before the parts exist, so it must not use them yet. */
  leaderRules(term: Term): LeaderRules
  /** The declarations besides the kernel's, each after those whose `shares` it needs. */
  readonly modules: readonly RouterModule<never, Term>[]
}

export class KernelRole<Term extends KernelPorts & KernelShares> implements Role {
  /** The current term; on a follower, the time since it last led. */
  protected term!: Term
  #running!: RunningTerm
  /** The Raft term that this replica leads, or 0. */
  #ledTerm = 0
  readonly #env: RoleEnv
  readonly #options: KernelOptions
  readonly #assembly: Assembly<Term>
  readonly #replica: ReplicaApi
  /** The part of a term that outlives it. */
  readonly #host: Omit<KernelPorts, keyof TermFields>
  readonly #links = new SetLinks()
  readonly #listing: Listing
  readonly #elections: ElectionQueue
  readonly #announcer: Announcer
  /** This set's router endpoints, indexed by replica id. Cached for sending Raft messages. */
  readonly #endpoints: EndpointId[] = []
  #isQuiet = false
  /** Whether the current table has been checked for a resumption of this set. */
  #isTableChecked = false
  #splitCount = 0
  #stoppingSinceMs: number | undefined

  constructor(env: RoleEnv, options: KernelOptions, assembly: Assembly<Term>) {
    this.#env = env
    this.#options = options
    this.#assembly = assembly
    const replica = options.replica(
      assembly.machine,
      message => this.#sendRaft(message),
      () => this.#followLeadership()
    )
    this.#replica = replica
    const kernelHost = hostOf(env, options, assembly.machine, replica)
    const host = { ...kernelHost, ...assembly.extendHost(kernelHost) }
    const admission = new Admission(host)
    const arbiters = (): readonly EndpointId[] => arbitersOf(env.table(), options.arbiters)
    const lasting = new Map<unknown, unknown>()
    this.#listing = new Listing(host)
    this.#elections = new ElectionQueue(env, admission)
    this.#host = {
      ...host,
      admission,
      replies: new Replies(env, replica, host.work),
      routes: new SessionRoutes(host),
      warmUp: new WarmUp(host.limits.witnessWaitMs),
      balance: options.balance,
      arbiters,
      arbiterReachable: () => this.#announcer.heard,
      survives: () => this.#listing.survivor && replica.abandon(),
      lasting: <T>(create: (host: never) => T) =>
        getOrInsert(lasting, create, () => create(host as never)) as T
    }
    const announcement = () =>
      announcementOf(options, env.bootId, this.#stoppingSinceMs !== undefined)
    this.#announcer = new Announcer(env, arbiters, announcement, options.announceMs)
    this.#buildTerm(false)
    this.#followSpace()
  }

  #buildTerm(isLeading: boolean): void {
    const host = this.#host
    const { env, machine, rows, limits, damage } = host
    const { commands, modules, leaderRules } = this.#assembly
    const proposals = new Proposals({
      ...host,
      commands,
      loggedSpace: () => machine.ownership.space(rows),
      timeMs: () => entryTimeMs(host, limits.clockMarginMs),
      settle(caller, request, result) {
        try {
          if (request.kind === 'APPEND') term.rules.settleAppend(caller, request, result)
          else term.writes.settle(caller, request as Packet<HandledKind>, result)
        } catch (error) {
          damage.report(error)
          // DATA_DAMAGED would tell the caller that the command has had no effect.
          host.replies.error(caller, request, 'INTERNAL')
        }
      },
      onError: damage.report
    })
    const fields: Omit<TermFields, 'rules'> = {
      isLeading,
      proposals,
      proposer: new Proposer(host.admission, proposals, host.replies),
      calls: new SetCalls(env, host.hints, this.#options.identity.nodeId, this.#links),
      tasks: new Tasks(env, () => term.fence.state === 'open', damage.report),
      handlers: {} as HandlerTable
    }
    // Each declaration adds its shares and its handlers, which completes these two types.
    const term = { ...host, ...fields } as Term
    Object.assign(term, { rules: leaderRules(term) })
    const leaders = [kernel, ...modules].map((module): Leader => {
      const leader: Leader = module.leader(term)
      addDeclared(term, leader.shares)
      addDeclared(term.handlers, leader.handlers)
      return leader
    })
    this.term = term
    this.#running = new RunningTerm(term, leaders)
  }

  /** Replaces the term if this replica has begun or ceased to lead. */
  #followLeadership(): void {
    const replica = this.#replica
    if (replica === undefined) return
    const ledTerm = replica.leading() ? replica.term() : 0
    if (ledTerm === this.#ledTerm) return
    this.#ledTerm = ledTerm
    const leading = ledTerm !== 0
    this.#env.log.info('router_leadership', { leading, term: replica.term() })
    this.#running.end()
    this.#buildTerm(leading)
    if (!leading) return
    this.#running.start()
    // Flush immediately, because a new leader has work to do even in an idle process.
    this.#env.flushIn(0)
  }

  start(): void {
    this.#env.log.info('router_started', {
      setId: this.#options.setId,
      replicaId: this.#options.replicaId
    })
  }

  tick(): void {
    this.tickRaft()
    try {
      this.#isTableChecked ||= refoundIfChosen(this.#host)
    } catch (error) {
      this.#host.damage.report(error)
    }
    if (this.#ledTerm !== 0) this.#tickLeader(this.#env.nowMs())
    if (!this.#isQuiet) this.#announcer.tick()
  }

  /** A leader whose log may be stale only queries its witnesses. */
  #tickLeader(nowMs: number): void {
    const { calls, fence, tasks } = this.term
    // Calls time out first, so that the parts and tasks can retry them in this tick.
    try {
      calls.tick(nowMs)
      if (fence.state === 'open') this.#running.tick(nowMs)
      else fence.tick(nowMs)
    } catch (error) {
      this.#host.damage.report(error)
    }
    tasks.tick(nowMs)
  }

  tickRaft(): void {
    // A replica missing from the table was removed or has not been added yet. It sends nothing, so
    // that it can neither disrupt the group nor bootstrap a new group.
    this.#isQuiet = !this.listed() && !this.#isLeader()
    if (this.#listing.survivor) this.#replica.abandon()
    if (this.#isQuiet) this.#listing.noticeRemoval()
    else this.#replica.tick()
    this.#followLeadership()
    this.#elections.tick(this.#env.nowMs())
    if (this.#host.warmUp.isWarm) return
    const follows = this.#replica.leader() !== 0 && !this.#isLeader()
    this.#host.warmUp.follows(follows ? this.#replica.term() : 0, this.#env.nowMs())
  }

  /** A follower that hears its leader needs no tick between two heartbeats. */
  isDue(): boolean {
    return this.#isLeader() || this.#elections.hasWork || this.#replica.isDue()
  }

  ticksToNext(): number {
    return this.#replica.ticksToNext()
  }

  onPacket(from: EndpointId, received: Packet): void {
    if (this.#ledTerm !== 0 || !this.#elections.add(from, received)) this.#handle(from, received)
  }

  #handle(from: EndpointId, received: Packet): void {
    this.#host.work.begin(0)
    try {
      this.#dispatch(from, received)
    } catch (error) {
      const isRefusal =
        error instanceof RingsetError &&
        error.code !== 'INTERNAL' &&
        damagedKey(error) === undefined
      // The replica cannot continue after one of its own assertions has failed.
      if (!isRefusal && received.kind === 'RAFT') throw error
      const { code } = isRefusal ? error : this.#host.damage.report(error)
      this.#env.log.debug('router_refused_packet', { from, kind: received.kind, code })
      if (isAnswer(received)) return
      const text = isRefusal ? error.message.slice(0, 200) : ''
      this.#host.replies.error(from, received, code, undefined, text)
    } finally {
      this.#host.work.end()
    }
  }

  #dispatch(from: EndpointId, received: Packet): void {
    if (actorOf(from) === undefined) throw new RingsetError('FORBIDDEN', 'unknown sender')
    if (received.hop > hopsMax) throw new RingsetError('BAD_PACKET', 'too many hops')
    const { fence, replies } = this.term
    if (fence.state !== 'open' && needsOpenSet(received)) {
      throw closedError(this.#options, fence)
    }
    // A follower's rows may be stale, and it serves no such request anyway.
    const prefix = confinedPrefixOf(received)
    const isChecked = prefix !== undefined && this.#replica.leading()
    const refusal = isChecked ? this.term.rules.confinedRefusal(received, prefix) : undefined
    const take = this.#running.packets[received.kind]
    if (refusal !== undefined) replies.error(from, received, refusal)
    else if (take !== undefined) take(from, received as never)
    else if (received.kind === 'RAFT') this.#onRaft(from, received)
    else if (isRequest(received)) this.#onRequest(from, received as Packet<HandledKind>)
    else if (isAnswer(received)) this.#onAnswer(from, received)
    else replies.error(from, received, 'UNKNOWN_KIND')
  }

  #onRequest(from: EndpointId, request: Packet<HandledKind>): void {
    const { handlers, writes, reads } = this.term
    const handler = handlerFor(handlers, request)
    if ('take' in handler) handler.take(request, from)
    else if (isWrite(handler)) writes.take(from, request, handler)
    else reads.take(from, request, handler)
  }

  #onRaft(from: EndpointId, received: Packet<'RAFT'>): void {
    const message = decodeRaftMessage(received.payload.data)
    if (from !== this.#endpointOf(message.from) || message.to !== this.#options.replicaId) {
      this.#env.metrics.count('router_foreign_raft_messages_total')
      throw new RingsetError('FORBIDDEN')
    }
    const asksForVote = message.type === 'vote' || message.type === 'preVote'
    if (asksForVote && !this.listed()) return
    this.#host.warmUp.isBlind &&= received.payload.isBlind === true
    this.#replica.step(message)
  }

  #onAnswer(from: EndpointId, answer: Packet): void {
    const { calls, fence, mover } = this.term
    if (answer.bootId !== this.#env.bootId || this.#announcer.onPacket(answer)) return
    if (calls.onAnswer(from, answer)) return
    if (answer.kind === 'WITNESS_OK') fence.onArbiterAnswer(from, answer)
    if (answer.kind === 'ERROR' || answer.kind === 'MOVE_REPORT_OK') mover.onAnswer(answer)
  }

  onPeer(peer: EndpointId, up: boolean, refused: boolean): void {
    const own = `router/${this.#options.setId}/`
    if (peer.startsWith(own)) {
      this.#replica.peer(Number(peer.slice(own.length)), up, refused && this.listed())
      this.#host.warmUp.onPeer(peer, up)
    } else this.#host.damage.run(() => this.#onOtherPeer(peer, up))
  }

  #onOtherPeer(peer: EndpointId, up: boolean): void {
    if (isFrom(peer, 'router')) {
      this.term.calls.onPeer(peer, up)
      if (up) this.term.fence.onContact(peer)
    } else if (up && isFrom(peer, 'arbiter')) this.term.fence.onContact(peer)
  }

  onTable(): void {
    this.#isTableChecked = false
    this.#host.hints.prune(this.#env.table())
    this.#followSpace()
    this.#running.onTable()
  }

  #followSpace(): void {
    const { table } = this.#env.table()
    if (table === undefined) return
    const { keys, ownership } = this.#host.machine
    keys.useSlotCount(table.slotCount)
    ownership.expect(table)
    const splitCount = table.splits?.length ?? 0
    if (splitCount !== this.#splitCount) this.#running.onSplit()
    this.#splitCount = splitCount
  }

  flush(): void {
    this.#submit()
    let hasCommands = this.#elections.hasWork && this.#handleWaiting()
    const isServing = this.#ledTerm !== 0 && this.term.fence.state === 'open'
    if (isServing && this.#running.resume()) hasCommands = true
    if (hasCommands) this.#submit()
    this.#running.flush()
    const { machine, work } = this.#host
    // Trim the caches here too, because reads between entries also add rows to them.
    machine.catalog.trim()
    if (work.storedRows > 0) this.#env.metrics.count('router_rows_read_total', work.storedRows)
    work.storedRows = 0
  }

  #submit(): void {
    do {
      this.#running.submit()
      this.#replica.flush()
      this.#followLeadership()
    } while (this.#running.maySubmit)
  }

  #handleWaiting(): boolean {
    const due = this.#elections.take()
    for (const { from, request } of due) this.#handle(from, request)
    return due.length > 0
  }

  stopping(): boolean {
    const nowMs = this.#env.nowMs()
    if (this.#stoppingSinceMs === undefined) {
      this.#stoppingSinceMs = nowMs
      this.#announcer.announceNow()
      this.#host.damage.run(() => this.term.fence.leave())
    }
    if (!this.#isLeader() || nowMs - this.#stoppingSinceMs > handOverMs) return true
    const refusal = this.#replica.handOverLeadership()
    return refusal === 'unsafe' || refusal === 'notMember'
  }

  /** An operator's decision that the set need not wait for a witness after this start. */
  serveUnchecked(): void {
    this.#host.warmUp.isBlind = false
  }

  /** Whether the routing table contains this replica; true while no table is known. */
  listed(): boolean {
    return this.#listing.listed
  }

  unsettledSlots(): readonly number[] {
    const { damage, machine } = this.#host
    return damage.run(() => machine.ownership.unsettled(this.storedRows)) ?? []
  }

  /**
   * Returns the slots that the table assigns to this set, but that this replica does not own yet.
   */
  missingSlots(): number[] {
    const { runs = [] } = this.#env.table().table ?? {}
    const own = runs.filter(({ setId }) => setId === this.#options.setId)
    const { damage, machine } = this.#host
    return damage.run(() => machine.ownership.missing(this.storedRows, own)) ?? []
  }

  #sendRaft(message: RaftMessage): void {
    const to = this.#endpointOf(message.to)
    const priority = mayOvertake(message) ? priorities.urgent : priorities.normal
    const isBlind = this.#host.warmUp.isBlind || undefined
    const payload = { data: encodeRaftMessage(message), isBlind }
    this.#env.send(to, packet('RAFT', payload, { priority }))
  }

  #endpointOf(replicaId: number): EndpointId {
    this.#endpoints[replicaId] ??= routerEndpoint(this.#options.setId, replicaId)
    return this.#endpoints[replicaId]
  }

  /**
   * Whether Raft regards this replica as the leader. This is true even before it serves, while
   * entries of earlier terms are being applied.
   */
  #isLeader(): boolean {
    return this.#replica.leader() === this.#options.replicaId
  }

  /** Reads rows without charging the work to a request. */
  protected get storedRows(): RowReader {
    return { get: key => this.#replica.getRow(key) }
  }
}

/** What is built anew for each term, before the parts. */
type TermFields = Pick<
  KernelPorts,
  'isLeading' | 'proposals' | 'proposer' | 'calls' | 'tasks' | 'handlers' | 'rules'
>

function hostOf(
  env: RoleEnv,
  options: KernelOptions,
  machine: KernelState,
  replica: ReplicaApi
): KernelHost {
  const { work } = machine.catalog
  const rows = { get: (key: string) => work.read(key, replica.getRow(machine.keys.of(key))) }
  const damage = new DamageGuard(replica, work)
  return {
    env,
    setId: options.setId,
    replicaId: options.replicaId,
    limits: withDefaults(defaultRouterLimits, options.limits),
    replica,
    confirm: done => replica.read(damage.guarded(done)),
    machine,
    rows,
    readRows: (range, done) =>
      machine.keys.read(
        range,
        machine.ownership.newestSpace(rows),
        (piece, next) => replica.readRows(piece, damage.guarded(next)),
        page => {
          work.lastKey = page.rows[0]?.[0] ?? range.after
          done(page)
        }
      ),
    work,
    damage,
    hints: new LeaderHints(),
    diskLow: () => options.diskLow?.() ?? false
  }
}

/**
 * Whether a request needs an open set. A stale set still acts as a witness, since its knowledge is
 * correct, although incomplete. Lease renewals are exempt too, so leases do not expire while the
 * leader waits.
 */
function needsOpenSet(received: Packet): boolean {
  if (received.kind === 'SLOT_READ') return received.payload.ofCopies !== true
  return received.kind !== 'WITNESS' && received.kind !== 'RENEW' && !isAnswer(received)
}

function closedError({ setId }: KernelOptions, { state, awaitsWitness }: Fence): RingsetError {
  if (awaitsWitness) {
    const text = `set ${setId} waits for the arbiters or another set to confirm its data`
    return new RingsetError('SET_UNAVAILABLE', text)
  }
  if (state === 'waiting') return new RingsetError('ROUTER_BEHIND', `set ${setId} is starting`)
  if (state === 'resuming') return new RingsetError('SET_UNAVAILABLE', `set ${setId} is resuming`)
  return new RingsetError('SET_UNAVAILABLE', `set ${setId} is fenced, because its data is outdated`)
}

/** Builds a router's announcement to the arbiters. */
function announcementOf(
  { setId, replicaId, identity }: KernelOptions,
  bootId: number,
  stopping: boolean
): PayloadOf<'ANNOUNCE'> {
  return {
    role: 'router',
    id: `${setId}/${replicaId}`,
    setId,
    nodeId: identity.nodeId,
    bootId,
    address: identity.address,
    clientAddresses: [],
    version: identity.version,
    stopping
  }
}
