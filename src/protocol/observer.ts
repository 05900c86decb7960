import type { ErrorCode } from '@ringset/base'
import { highestLevel, isDrainedService } from '@ringset/routing-table'
import { arbitersOf } from './announcer.ts'
import { type EndpointId, observerEndpoint } from './endpoint.ts'
import { answer, errorPayload, type Packet, packet } from './packets/packet.ts'
import type { Role, RoleEnv } from './role.ts'

/**
 * How long a refused connection counts as evidence that a process is down. After that, the process
 * may have restarted.
 */
const refusalCountsMs = 5_000
/** The fraction of the caller's timeout spent on probing. The rest is left for the response. */
const timeoutShare = 0.8
const defaultDeadlineMs = 500
/** Maximum number of concurrent probe requests; more are refused with OVERLOADED. */
const questionsMax = 16
const reportEveryMs = 500

interface Question {
  readonly from: EndpointId
  readonly request: Packet<'OBSERVE'>
  readonly heard: boolean[]
  readonly dueMs: number
  open: number
}

/** A pending probe and the requests waiting for it. */
interface Probe {
  readonly sequence: number
  sent: boolean
  readonly waiting: { readonly question: Question; readonly index: number }[]
}

/**
 * Probes other processes on behalf of the arbiters. Each node has one observer. It sends fresh
 * probes for each request rather than trusting old evidence or an idle link. It also reports its
 * node if the node has joined a drained zone.
 */
export class Observer implements Role {
  readonly #env: RoleEnv
  readonly #identity: Packet<'PROBE_OK'>['payload']
  readonly #description: Packet<'DESCRIBE_OK'>['payload'] | undefined
  readonly #probes = new Map<EndpointId, Probe>()
  readonly #questions = new Set<Question>()
  readonly #refusedMs = new Map<EndpointId, number>()
  #sequence = 0
  #reportAtMs = 0

  /**
   * @param knownLevel the highest feature level that the node knows.
   * @param description the node's description, if it has a control interface.
   */
  constructor(
    env: RoleEnv,
    knownLevel = highestLevel,
    description?: Packet<'DESCRIBE_OK'>['payload']
  ) {
    this.#description = description
    this.#env = env
    this.#identity = { bootId: env.bootId, level: knownLevel }
  }

  start(): void {}

  tick(): void {
    this.#reportZone()
    if (this.#refusedMs.size + this.#questions.size + this.#probes.size === 0) return
    const nowMs = this.#env.nowMs()
    for (const [peer, atMs] of this.#refusedMs) {
      if (nowMs - atMs > refusalCountsMs) this.#refusedMs.delete(peer)
    }
    for (const question of this.#questions) {
      if (nowMs >= question.dueMs) this.#answer(question)
    }
    for (const [peer, probe] of this.#probes) {
      if (!probe.waiting.some(({ question }) => question.open > 0)) this.#probes.delete(peer)
      else if (!probe.sent) this.#send(peer, probe)
    }
  }

  onPacket(from: EndpointId, received: Packet): void {
    switch (received.kind) {
      case 'PROBE':
        this.#env.send(from, answer(received, 'PROBE_OK', this.#identity))
        break
      case 'PROBE_OK':
        this.#onProbeAnswer(from, received)
        break
      case 'DESCRIBE':
        if (this.#description === undefined) this.#refuse(from, received, 'UNSUPPORTED')
        else this.#env.send(from, answer(received, 'DESCRIBE_OK', this.#description))
        break
      case 'OBSERVE':
        if (!from.startsWith('arbiter/')) this.#refuse(from, received, 'FORBIDDEN')
        else if (this.#questions.size >= questionsMax) this.#refuse(from, received, 'OVERLOADED')
        else this.#onQuestion(from, received)
        break
      case 'ERROR':
      case 'TABLE':
        break
      default:
        if (received.sequence !== 0) this.#refuse(from, received, 'UNEXPECTED_PACKET')
    }
  }

  onPeer(peer: EndpointId, up: boolean, refused: boolean): void {
    if (!peer.startsWith('observer/')) return
    const probe = this.#probes.get(peer)
    if (up) {
      this.#refusedMs.delete(peer)
      // Resend the probe, because packets in transit on the old link were lost.
      if (probe !== undefined) probe.sent = false
    } else if (refused) {
      this.#refusedMs.set(peer, this.#env.nowMs())
      this.#settle(peer, undefined)
    }
  }

  onTable(): void {}

  flush(): void {}

  stopping(): boolean {
    return true
  }

  /**
   * Reports this node's zone. Only the node itself knows it reliably, because other nodes may have
   * older configurations.
   */
  #reportZone(): void {
    const view = this.#env.table()
    const zone = this.#description?.zone
    if (zone === undefined || !view.table?.drainedZones?.some(other => other.zone === zone)) return
    const nowMs = this.#env.nowMs()
    if (isDrainedService(view.table, this.#env.self) || nowMs < this.#reportAtMs) return
    this.#reportAtMs = nowMs + reportEveryMs
    for (const to of arbitersOf(view, [])) this.#env.send(to, packet('ZONE_REPORT', { zone }))
  }

  #onQuestion(from: EndpointId, request: Packet<'OBSERVE'>): void {
    const { suspects } = request.payload
    const timeoutMs = (request.deadlineMs || defaultDeadlineMs) * timeoutShare
    const dueMs = this.#env.nowMs() + timeoutMs
    const heard = suspects.map(() => false)
    const question: Question = { from, request, heard, dueMs, open: 0 }
    for (const [index, { nodeId }] of suspects.entries()) {
      const peer = observerEndpoint(nodeId)
      if (this.#refusedMs.has(peer)) continue
      question.open++
      this.#probeOf(peer).waiting.push({ question, index })
    }
    if (question.open === 0) this.#answer(question)
    else this.#questions.add(question)
  }

  #probeOf(peer: EndpointId): Probe {
    let probe = this.#probes.get(peer)
    if (probe === undefined) {
      probe = { sequence: ++this.#sequence, sent: false, waiting: [] }
      this.#probes.set(peer, probe)
      this.#send(peer, probe)
    }
    return probe
  }

  /** Sends a probe. If the link is still being opened, the send is retried on each tick. */
  #send(peer: EndpointId, probe: Probe): void {
    const { bootId } = this.#env
    probe.sent = this.#env.send(peer, packet('PROBE', {}, { bootId, sequence: probe.sequence }))
  }

  #onProbeAnswer(from: EndpointId, { bootId, sequence, payload }: Packet<'PROBE_OK'>): void {
    if (bootId !== this.#env.bootId || this.#probes.get(from)?.sequence !== sequence) return
    this.#settle(from, payload.bootId)
  }

  /** @param bootId the peer's boot id, or undefined if its process is not running. */
  #settle(peer: EndpointId, bootId: number | undefined): void {
    const probe = this.#probes.get(peer)
    this.#probes.delete(peer)
    for (const { question, index } of probe?.waiting ?? []) {
      if (question.open === 0) continue
      question.heard[index] = question.request.payload.suspects[index]!.bootId === bootId
      if (--question.open === 0) this.#answer(question)
    }
  }

  #answer(question: Question): void {
    question.open = 0
    this.#questions.delete(question)
    const { from, request, heard } = question
    this.#env.send(from, answer(request, 'OBSERVE_OK', { heard }))
  }

  #refuse(from: EndpointId, request: Packet, code: ErrorCode): void {
    this.#env.send(from, answer(request, 'ERROR', errorPayload(code)))
  }
}
