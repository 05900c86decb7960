import { timeUnits } from '@ringset/base'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { KeyOperator } from '@ringset/operations/operators'
import { type GroupChoice, groupSession, p2pSession } from '@ringset/protocol'
import { apiScopes } from '@ringset/routing-table/access'
import { groupChoices } from '../../../src/protocol/group-settings.ts'
import { allowLoopback, PushEndpoint } from '../push-endpoint.ts'
import { isLongRun } from '../sample.ts'
import { TestCluster } from '../test-cluster.ts'
import { ClusterClock } from './cluster-clock.ts'
import { Markers } from './markers.ts'
import { decidesAccess, type Place, type Viewer } from './rules.ts'
import { spawning } from './spawning.ts'

/** The owner of all data, and the other member of all groups. */
export const victim = 'acme.vera'
export const friend = 'acme.finn'
export const victimBot = 'acme.helper:bot'
/** A member of all groups who is erased. A guest then gets the same user name. */
export const erasedMember = 'acme.erin'
export const clusterName = 'confidential'
export const setIds = ['s1', 's2']

/** A viewer with its token or key. An anonymous one has none. */
export interface Caller extends Viewer {
  secret: string
}

const person = (name: string, uid: string, relation: Viewer['relation']): Caller => {
  const tenant = (['acme', 'beta'] as const).find(id => uid.startsWith(`${id}.`)) ?? 'none'
  return { name, uid, tenant, relation, joined: new Set(), former: new Set(), secret: '' }
}

const placeOf = (type: Place['type'], name: string, session: string, more = {}): Place => {
  const ids = { targets: [], webhookId: 'none', callId: 'none' }
  return { type, name, session, ...ids, ...more }
}

export const isActive = ({ settings, isDissolved }: Place): boolean =>
  settings?.status === 'active' && !isDissolved

/**
 * Each combination of the settings that decide access. The other settings are varied in rotation.
 */
function groupPlaces(): Place[] {
  const names = Object.keys(groupChoices) as GroupChoice[]
  let all: Record<string, string>[] = [{}]
  for (const name of names.filter(name => decidesAccess[name])) {
    all = all.flatMap(some => groupChoices[name].map(value => ({ ...some, [name]: value })))
  }
  const isWidest = ({ joining, history, reading }: Record<string, string>) =>
    joining === 'open' && history === 'all' && reading !== 'members'
  const chosen = all.filter(one => isLongRun || one.status === 'active' || isWidest(one))
  const group = (deciding: Record<string, string>, n: number, isDissolved = false): Place => {
    const others = names.map(name => [name, groupChoices[name][n % groupChoices[name].length]])
    const settings = { ...Object.fromEntries(others), ...deciding }
    const name = `acme.${[...Object.values(deciding), ...(isDissolved ? ['ended'] : [])].join('-')}`
    return placeOf('group', name, groupSession(name), { settings, isDissolved })
  }
  // Each status has its own rotation. Otherwise, members could add users only in archived groups.
  const turnOf = (one: Record<string, string>): number =>
    chosen.filter(({ status }) => status === one.status).indexOf(one)
  return [...chosen.map(one => group(one, turnOf(one))), group(all.find(isWidest)!, 0, true)]
}

/**
 * One process with two sets, all ports and three tenants that share slots, and everyone who calls
 * it.
 */
export class World {
  readonly markers = new Markers()
  readonly pair = placeOf('pair', friend, p2pSession(victim, friend))
  readonly room = placeOf('room', 'acme.lobby', 'room/acme.lobby', {
    targets: [{ msgid: 1, fileId: '0'.repeat(32) }]
  })
  readonly groups = groupPlaces()
  readonly places = [this.pair, this.room, ...this.groups]
  /** For operations with a low rate limit: with the narrowest and the widest active group. */
  readonly fewPlaces = [this.pair, this.room, this.groups[0]!, this.groups.findLast(isActive)!]
  /** The groups of all guests but one. The members of the second one may add users. */
  readonly guestPlaces = [
    this.groups[0]!,
    this.groups.find(
      ({ settings }) => settings?.joining === 'open' && settings.adding === 'members'
    )!
  ]
  readonly owner = person('the owner', victim, 'owner')
  readonly people = {
    otherTenant: person('a user of another tenant', 'beta.eve', 'stranger'),
    noTenant: person('a user without a tenant', 'nina', 'stranger'),
    stranger: person('a non-member', 'acme.sam', 'stranger'),
    blocked: person('a blocked user', 'acme.bert', 'stranger'),
    left: person('a former member', 'acme.lena', 'left'),
    removed: person('a removed member', 'acme.rudi', 'removed'),
    banned: person('a banned member', 'acme.boris', 'lockedOut'),
    deactivated: person('a deactivated member', 'acme.dora', 'lockedOut'),
    bot: person('a bot that is no member', 'acme.spy:bot', 'bot'),
    guest: person('a guest of two groups', 'acme.gus', 'guest'),
    otherGuest: person('a guest of another group', 'acme.gil', 'guest'),
    removedGuest: person('a removed guest', 'acme.greg', 'guest'),
    expiredGuest: person('an expired guest', 'acme.gina', 'lockedOut'),
    demoted: {
      ...person('a member who has become a guest', 'acme.dean', 'guest'),
      isDemoted: true
    },
    namesake: person('a guest with the name of an erased member', erasedMember, 'guest'),
    foreignBot: person('a bot of another tenant', 'beta.spy:bot', 'bot')
  }
  readonly anonymous = person('an anonymous caller', '', 'stranger')
  /** Ids of the victim's resources that belong to no place. */
  readonly ids = { signIn: 0, teamLink: 'none', changed: 'none', cancelled: 'none' }
  readonly test: TestCluster
  readonly clock: ClusterClock
  readonly push: PushEndpoint
  readonly ports: Ports

  private constructor(test: TestCluster, push: PushEndpoint, ports: Ports) {
    this.test = test
    this.clock = new ClusterClock(test)
    this.push = push
    this.ports = ports
  }

  static async start(): Promise<World> {
    const free = await freePorts(5 + 3 * setIds.length)
    const take = () => free.pop()!
    const gateways = setIds.map(() => ({ tcpPort: take(), wsPort: take(), mqttPort: take() }))
    const ports = { entry: take(), api: take(), grpc: take(), gateways }
    const push = await PushEndpoint.start()
    const node = { id: 'n1', peerPort: take(), controlPort: take(), roles: rolesOf(ports) }
    try {
      return new World(await TestCluster.start(configOf(node), spawning), push, ports)
    } catch (error) {
      push.close()
      throw error
    }
  }

  get entry(): string {
    return `http://127.0.0.1:${this.ports.entry}`
  }

  /** A token that outlasts all clock jumps. */
  token(uid: string): string {
    return this.test.token(uid, 3_650 * timeUnits.d)
  }

  async gatewayOf(uid: string): Promise<Ports['gateways'][number]> {
    return this.ports.gateways[setIds.indexOf(await this.test.setOf(uid))]!
  }

  /** A key of the tenant `acme` for each scope, and one of `beta` with all scopes. */
  async createKeys(): Promise<{ ofScopes: Caller[]; foreign: Caller }> {
    const keys = new KeyOperator(this.test.cluster.control)
    for (const tenant of ['acme', 'beta'])
      await this.test.cluster.control.api.createTenant({ tenant, adopt: true })
    const create = async (tenant: 'acme' | 'beta', scopes: string[]): Promise<Caller> => {
      const name = `${tenant}-${scopes[0]!.replace(':', '-')}`
      const { secret } = await keys.create({
        name,
        scopes,
        tenant,
        expiresAtMs: 0,
        callsPerSecond: 0
      })
      this.markers.adopt(secret, { kind: 'secret', label: 'API key', era: 'early' })
      return { ...person(`the key ${name}`, '', 'key'), tenant, scopes, secret }
    }
    // A key with a tenant cannot have these two.
    const scopes = Object.keys(apiScopes).filter(
      one => !['accounts:roles', 'sms:send'].includes(one)
    )
    const ofScopes: Caller[] = []
    for (const scope of scopes) ofScopes.push(await create('acme', [scope]))
    return { ofScopes, foreign: await create('beta', scopes) }
  }

  async close(): Promise<void> {
    this.clock.close()
    this.push.close()
    await this.test.close()
  }
}

interface Ports {
  readonly entry: number
  readonly api: number
  readonly grpc: number
  /** In the order of `setIds`. */
  readonly gateways: readonly Record<'tcpPort' | 'wsPort' | 'mqttPort', number>[]
}

type Node = ClusterConfigInput['nodes'][number]

function rolesOf({ entry, api, grpc, gateways }: Ports): Node['roles'] {
  return [
    { role: 'arbiter', replica: 1 },
    { role: 'entry', id: 'e1', httpPort: entry },
    { role: 'api', id: 'api1', httpPort: api, grpcPort: grpc },
    ...setIds.flatMap((set, i): Node['roles'] => [
      { role: 'router', set, replica: 1 },
      { role: 'transfer', id: `${set}-t1`, set, ...gateways[i]! },
      { role: 'logic', id: `${set}-l1`, set }
    ])
  ]
}

/** Rate limits are off where possible, because a refusal would hide a leak. */
function configOf(node: Node): Partial<ClusterConfigInput> {
  const perMinute = 1_000_000
  return {
    ...allowLoopback,
    nodes: [node],
    cluster: {
      name: clusterName,
      slotCount: 64,
      tenantSeparator: '.',
      isolateTenants: true,
      faultControl: true
    },
    directory: { unknownUsers: 'allow', presence: 'team' },
    // Tasks would otherwise wait for an hour after a jump of the clock.
    retention: { graceMs: 0 },
    entry: {
      signIn: 'accounts',
      requestsPerMinutePerAddress: perMinute,
      requestsPerMinutePerUser: perMinute,
      failuresPerMinutePerAddress: perMinute,
      failuresPerMinutePerUser: perMinute
    },
    api: { callsPerSecond: 1_000_000 },
    limits: {
      sendBytesPerSecondPerUser: 0,
      readBytesPerSecondPerUser: 0,
      workBytesPerSecondPerTenant: 0,
      newGroupsPerHour: 0
    },
    push: { delayMs: 0, pauseMs: 0 },
    events: { keepMs: 3_600_000 }
  }
}
