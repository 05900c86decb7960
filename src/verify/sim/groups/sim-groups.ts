import { Prng } from '@ringset/base'
import { eraMessages, groupSession, parseSession } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { type Cursor, messageKinds } from '@ringset/protocol/packets'
import type { RowReader } from '@ringset/router/rows'
import { getMessage, latestFor, type Member, msgidsOf } from '@ringset/router/rows'
import type { TableView } from '@ringset/routing-table'
import type { ClusterContext } from '../cluster/sim-process.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { freshState, rowsOf } from '../invariants/router-rows.ts'
import { pick } from '../swarm.ts'
import { type GroupContext, GroupDevice, type GroupPlan } from './group-device.ts'
import { inviteGuest } from './guest-invitation.ts'

/** A group as stored by a set's leader. */
interface Copy {
  readonly rows: RowReader
  readonly slot: number
  readonly latest: number
  readonly members: readonly Member[]
}

const users = 6
const groupCount = 3
const retryMs = 300

/** Selects the passive devices. The founder's is active, so that the history has every message. */
const isPassive = (user: number, device: string): boolean => device === 'b' || user % 3 === 2

/** The users in group conversations, who are distinct from the users in other conversations. */
export class SimGroups implements GroupPlan {
  readonly addresses: readonly string[]
  readonly uids = Array.from({ length: users }, (_, i) => `m${i}`)
  readonly founder = this.uids[0]!
  readonly guest = 'guest'
  readonly sessions: readonly string[]
  readonly cursors: GroupPlan['cursors'] = new Map()
  readonly recalled: Cursor[] = []
  readonly ofLostSet = new Set<string>()
  readonly mentions: GroupPlan['mentions'] = new Map()
  readonly #world: GroupContext & ClusterContext
  readonly #devices: GroupDevice[]
  #isActive = true
  #wasTouched = false
  #ids = 0
  /** Groups that have had no request since the faults ended. */
  readonly #untouched = new Set<string>()

  constructor(world: GroupContext & ClusterContext, addresses: readonly string[]) {
    this.#world = world
    this.addresses = addresses
    // Include the seed in the name, so that the home set differs between seeds.
    this.sessions = Array.from({ length: groupCount }, (_, i) => groupSession(`${world.seed}-${i}`))
    this.#devices = this.uids.flatMap((uid, i) =>
      (i % 3 === 1 ? ['a', 'b'] : ['a']).map(
        device => new GroupDevice(world, this, uid, device, isPassive(i, device))
      )
    )
  }

  /** The routing keys of the slots that the groups use. */
  get keys(): string[] {
    const uids = this.#world.swarm.guests ? [...this.uids, this.guest] : this.uids
    return [...uids, ...this.sessions.map(session => parseSession(session).routingKey)]
  }

  isActive(): boolean {
    return this.#isActive
  }

  nextId(): number {
    return ++this.#ids
  }

  start(): void {
    const random = new Prng(this.#world.seed, 'groups')
    for (const device of this.#devices) device.start()
    for (const [i, session] of this.sessions.entries()) {
      const uids = Array.from({ length: i }, () => pick(random, this.uids))
      const settings = { joining: i === 0 ? 'closed' : 'open', adding: 'members' } as const
      this.#devices[0]!.change(session, { action: 'create', uids, settings })
    }
    if (this.#world.swarm.guests) inviteGuest(this.#world, this, () => this.#startGuest())
  }

  #startGuest(): void {
    const { guest: uid } = this
    this.#world.history.add(uid, 'ok', 'group.guest', null, { uid })
    const device = new GroupDevice(this.#world, this, uid, 'a', false)
    this.#devices.push(device)
    device.start()
  }

  /** Makes each device make a few requests, even after `stop`. */
  burst(): void {
    for (const device of this.#devices) for (let left = 4; left > 0; left--) device.act()
  }

  stop(): void {
    this.#isActive = false
  }

  /**
   * Sends a request to each group. This restores the introductions that were lost with a set.
   * `problem` then waits for the result.
   */
  touch(): void {
    this.#wasTouched = true
    for (const session of this.sessions) {
      this.#untouched.add(session)
      const ask = (): void =>
        this.#devices[0]!.change(session, { action: 'join' }, done => {
          if (done || this.#home(session)?.latest === 0) this.#untouched.delete(session)
          else this.#world.kernel.schedule(retryMs, ask)
        })
      ask()
    }
  }

  /** Describes what a device, or the copy in a member's set, still lacks. */
  problem(): string | undefined {
    if (this.#untouched.size > 0) return 'a group is not responding'
    const busy = this.#devices.find(({ unfinished, isConnected }) => unfinished > 0 || !isConnected)
    if (busy !== undefined) return `${busy.name} is not connected, or is waiting for a response`
    if (!this.#wasTouched) return undefined
    for (const session of this.sessions) {
      const home = this.#home(session)
      if (home === undefined) return `the home of ${session} has no leader`
      for (const member of home.members) {
        const { uid } = member
        const copy = this.#copy(session, this.#setOf(uid))
        if (copy?.latest !== home.latest) return `the set of ${uid} lacks messages of ${session}`
        const latest = latestFor(member, home.latest)
        const device = this.#devices.find(
          device => device.uid === uid && device.cursor(session) < latest
        )
        if (device === undefined) continue
        return `${device.name} has ${device.cursor(session)} of ${latest} messages of ${session}`
      }
    }
    return undefined
  }

  /**
   * Compares the copies with their homes, and makes each device read its list. Call it when idle.
   */
  check(): void {
    for (const session of this.sessions) this.#checkCopies(session)
    let open = this.#devices.length
    for (const device of this.#devices) {
      device.list(done => {
        open--
        if (!done) throw new SimFailure('groups', `${device.name} cannot read its list`)
      })
    }
    const { kernel } = this.#world
    while (open > 0) kernel.runUntil(kernel.nowMs() + retryMs)
  }

  #checkCopies(session: string): void {
    const home = this.#home(session)!
    const { routingKey } = parseSession(session)
    const needing = new Set([routingKey, ...home.members.map(({ uid }) => uid)].map(this.#setOf))
    for (const { id } of this.#view().table!.sets) {
      const copy = this.#copy(session, id)
      if (copy === undefined) continue
      const fail = (text: string): never => {
        throw new SimFailure('group-copies', `${id}, ${session}: ${text}`)
      }
      if (needing.has(id)) {
        if (rosterOf(copy) !== rosterOf(home)) fail(`has the roster ${rosterOf(copy)}`)
        const unerased = this.#unerased(session, copy)
        if (unerased !== undefined) fail(`has the body of the recalled message ${unerased}`)
      } else if (home.latest < eraMessages && home.latest > 0) {
        // After the loss of a set, a copy may remain for a user whose join was lost.
        const isLeft = copy.latest > 0 || copy.members.length > 0
        if (isLeft || getMessage(copy.rows, copy.slot, session, 1)) fail('keeps a copy')
      }
    }
  }

  /** Finds a recalled message, or an edit of one, whose body is still stored. */
  #unerased(session: string, { rows, slot, latest }: Copy): number | undefined {
    // The recall itself may have been lost with a set.
    if (latest >= eraMessages) return undefined
    const targets = this.recalled.filter(one => one.session === session).map(({ msgid }) => msgid)
    return [...msgidsOf(rows, slot, session, latest)].find(msgid => {
      const { header, body } = decodeMessage(getMessage(rows, slot, session, msgid)!)
      const target = header?.kind === messageKinds.edit ? header.target : msgid
      return targets.includes(target) && body.length > 0
    })
  }

  #home(session: string): Copy | undefined {
    return this.#copy(session, this.#setOf(parseSession(session).routingKey))
  }

  /** Returns a set's copy of a group, or undefined while the set has no leader. */
  #copy(session: string, setId: string): Copy | undefined {
    const [leader] = this.#world.leadersOf(setId)
    if (leader === undefined) return undefined
    const rows = rowsOf(leader.api)
    const slot = this.#view().slotOf(parseSession(session).routingKey)
    const { sessions, groups } = freshState()
    const row = sessions.get(rows, slot, session)
    return {
      rows,
      slot,
      latest: row.latest,
      // Read lazily, because a large group's roster has 1,024 rows.
      get members() {
        return [...groups.members(rows, row)]
      }
    }
  }

  readonly #setOf = (key: string): string => {
    const view = this.#view()
    return view.owner(view.slotOf(key))!.setId
  }

  #view(): TableView {
    return this.#world.nodes.find(({ retired }) => !retired)!.keeper.view()
  }
}

function rosterOf({ members }: Copy): string {
  return JSON.stringify(
    members.map(member => Object.entries(member).sort()).sort((a, b) => (`${a}` < `${b}` ? -1 : 1))
  )
}
