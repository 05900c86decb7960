/*
 * Fills a cluster with marked data, and calls each declared operation at each port as each kind of
 * outsider. See "Confidentiality" in docs/internals/testing.md. The tests build on each other.
 */

import { isDeepStrictEqual } from 'node:util'
import { timeUnits } from '@ringset/base'
import { SettingsOperator, TenantOperator } from '@ringset/operations/operators'
import { p2pSession } from '@ringset/protocol'
import { hasEffects } from '@ringset/services/api'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { groupChoices } from '../../src/protocol/group-settings.ts'
import { unansweredKinds } from '../support/access-probes.ts'
import { Device, portsOf } from '../support/confidentiality/device.ts'
import { Filler } from '../support/confidentiality/fill.ts'
import { declaredOperations, type Operation } from '../support/confidentiality/operations.ts'
import {
  isAboutPlace,
  needsSecret,
  ownSession,
  requestsOf,
  unknownFields
} from '../support/confidentiality/requests.ts'
import { decidesAccess, type Place } from '../support/confidentiality/rules.ts'
import type { Scene } from '../support/confidentiality/scene.ts'
import { uncoveredKinds } from '../support/confidentiality/stored-data.ts'
import { type Caller, isActive, victim, World } from '../support/confidentiality/world.ts'
import { featureCoverage } from '../support/feature-coverage.ts'
import { isLongRun } from '../support/sample.ts'
import { isExploring } from '../support/seed.ts'
import { until } from '../support/until.ts'

const timeout = isLongRun ? 1_200_000 : 600_000

let world: World
let filler: Filler
let operations: Operation[]
let keys: Awaited<ReturnType<World['createKeys']>>
const devices = new Map<Caller, Device>()
/** The devices that were connected before their users lost a permission. */
const earlyDevices = new Map<Caller, Device>()
const texts = new Map<Caller, string>()
/** The outcomes of each operation, of all callers. */
const outcomes = new Map<string, Set<string>>()
let turn = 0

beforeAll(async () => {
  world = await World.start()
  filler = new Filler(world)
  keys = await world.createKeys()
  operations = await declaredOperations(world.entry)
  await filler.fill()
  const { left, removed, banned, deactivated, blocked, removedGuest, expiredGuest } = world.people
  const losers = [left, removed, banned, deactivated, blocked, removedGuest, expiredGuest]
  await Promise.all([...losers, world.people.demoted].map(connectEarly))
  await filler.endPermissions()
}, timeout)

afterAll(async () => {
  for (const device of [...devices.values(), ...earlyDevices.values()]) device.close()
  await filler?.close()
  await world?.close()
})

/** The caller, with permission to see the data that it received before losing access. */
function withEarlyAccess(caller: Caller): Caller {
  const hasLostAccess =
    caller.relation === 'lockedOut' || caller.isDemoted || caller === world.people.removedGuest
  return hasLostAccess ? { ...caller, relation: 'removed' } : caller
}

async function connectEarly(caller: Caller): Promise<void> {
  const device = new Device(world, withEarlyAccess(caller))
  earlyDevices.set(caller, device)
  await Promise.all([device.listen(), device.subscribe()])
  await until(`presence for ${caller.name}`, () => device.portsWithPresence.length === 2)
}

function deviceOf(caller: Caller): Device {
  if (!devices.has(caller)) devices.set(caller, new Device(world, caller))
  return devices.get(caller)!
}

function textOf(writer: Caller): string {
  const item = { kind: 'attack', label: `text of ${writer.name}`, era: 'last', writer } as const
  if (!texts.has(writer)) texts.set(writer, world.markers.mark(item))
  return texts.get(writer)!
}

const hasLowRateLimit = /create-webhook|calls\/start|add-preview/

/** A user also claims to be the victim, and uses the ids of a place in its own conversation. */
function scenesOf(caller: Caller, operation: Operation, places: Place[], joins: boolean): Scene[] {
  const sceneIn = (place: Place): Scene => {
    const { session } = place
    return { world, caller, place, session, uid: caller.uid || victim, text: textOf(caller) }
  }
  const few = [world.pair, world.groups[0]!].map(sceneIn)
  const isBrief = hasLowRateLimit.test(operation.name) || !(isLongRun || onlyReads(operation))
  const named = isBrief && !joins ? places.filter(one => world.fewPlaces.includes(one)) : places
  const all = isAboutPlace(operation) ? named.map(sceneIn) : few.slice(1)
  if (caller.uid === '' || caller.uid === victim || needsSecret(operation)) return all
  const asVictim = few.map(scene => ({ ...scene, uid: victim }))
  return [...all, ...asVictim, ...few.map(scene => ({ ...scene, session: ownSession(caller) }))]
}

const isJoin = ({ name }: Operation, { change }: { change?: unknown }): boolean =>
  name === 'JoinGroup' || (change as { action: string } | undefined)?.action === 'join'

const isLeave = ({ name }: Operation, { change }: { change?: unknown }, scene: Scene): boolean =>
  scene.caller.joined.has(scene.place) &&
  (name === 'LeaveGroup' || (change as { action: string } | undefined)?.action === 'leave')

/**
 * In a short run, all outsiders try a few places. Each other place is tried by a quarter of them,
 * and by none of the former guests.
 */
function placesOf(caller: Caller): Place[] {
  const { people, places, fewPlaces, guestPlaces } = world
  const position = Object.values(people).indexOf(caller)
  if (isLongRun || position < 0) return places
  const formerGuests = [people.removedGuest, people.expiredGuest, people.demoted, people.namesake]
  const share = formerGuests.includes(caller) ? [] : places.filter((_, i) => i % 4 === position % 4)
  return [...new Set([...fewPlaces, ...guestPlaces, ...share])]
}

/** The ports of one family are used in rotation. The exploration uses all for each request. */
async function attack(
  caller: Caller,
  chosen: readonly Operation[],
  { places = placesOf(caller), joins = false } = {}
): Promise<void> {
  for (const operation of chosen) {
    const all = portsOf[operation.family]
    for (const scene of scenesOf(caller, operation, places, joins)) {
      for (const request of requestsOf(operation, scene)) {
        if (isJoin(operation, request) !== joins) continue
        // A guest could not return to the group.
        if (caller.relation === 'guest' && isLeave(operation, request, scene)) continue
        // The event of a join can arrive before its response.
        if (joins && mayJoin(scene)) caller.joined.add(scene.place)
        for (const port of isExploring ? all : [all[++turn % all.length]!]) {
          const outcome = await deviceOf(caller).call(port, operation, request)
          outcomes.set(operation.name, (outcomes.get(operation.name) ?? new Set()).add(outcome))
        }
      }
    }
  }
}

const mayJoin = ({ caller, place }: Scene): boolean =>
  place.settings?.joining === 'open' &&
  isActive(place) &&
  !['removed', 'guest'].includes(caller.relation)

const readingRoutes = /^GET |\/((get|find|list)-[\w-]+|sync)$/
const changingKinds = /^(SEND|ROOM_SEND|GROUP_CHANGE|RETENTION|SETTINGS|PRIVACY|VISIBILITY)$/

function onlyReads(operation: Operation): boolean {
  if (operation.family === 'api') return !hasEffects(operation.method)
  if (operation.family === 'packet') return !changingKinds.test(operation.kind)
  return readingRoutes.test(operation.name)
}

/** Includes the push notifications that have arrived so far. */
function takeLeaks(): string[] {
  const { markers, people, push } = world
  for (const { device, payload } of push.received.splice(0)) {
    const viewer = Object.values(people).find(({ uid }) => uid === device)
    if (viewer)
      markers.examine(withEarlyAccess(viewer), 'Web Push', Buffer.from(JSON.stringify(payload)))
  }
  const leaks = [...markers.leaks].sort()
  markers.leaks.clear()
  return leaks
}

it('each field of a request and each setting of a group has a rule', () => {
  expect(operations.flatMap(unknownFields)).toEqual([])
  expect(Object.keys(groupChoices).filter(name => !(name in decidesAccess))).toEqual([])
})

it('the generated requests show the owner each item, so they can find a leak', {
  timeout
}, async () => {
  const { markers, owner, push } = world
  await attack(owner, operations.filter(onlyReads))
  const seen = markers.seenBy(owner)
  const unseen = [...markers.items.values()].filter(
    item =>
      !seen.has(item) &&
      !['secret', 'attack', 'unsent', 'roomBan', 'botAddress', 'label'].includes(item.kind)
  )
  // A dissolved or archived group shows less, such as no invitation.
  const ofActive = unseen.filter(({ place }) => !place?.isDissolved)
  expect(ofActive.map(({ era, label, place }) => `${era} ${label} ${place?.name}`)).toEqual([])
  await expect.poll(() => push.received.length).toBeGreaterThan(0)
  expect(takeLeaks()).toEqual([])
})

it('an open connection loses the data with the permission', { timeout }, async () => {
  expect(takeLeaks()).toEqual([])
  // Former members of groups are still colleagues.
  const others = [...earlyDevices].filter(([{ relation }]) => !/^(left|removed)$/.test(relation))
  const leaks = () =>
    others.flatMap(([{ name }, { portsWithPresence }]) =>
      portsWithPresence.map(port => `${name} gets by ${port}: presence`)
    )
  await expect.poll(leaks).toEqual([])
  expect(earlyDevices.get(world.people.left)!.portsWithPresence).toEqual(['tcp', 'sync'])
  for (const device of earlyDevices.values()) device.close()
})

it('no outsider gets data that the rules do not allow', { timeout }, async () => {
  const people = Object.values(world.people)
  await Promise.all(people.map(caller => deviceOf(caller).listen()))
  await Promise.all([
    ...people.map(async caller => {
      await attack(caller, operations)
      for (const { type, name, targets } of world.places) {
        const { msgid } = targets[0]!
        const place = type === 'pair' ? `users/${victim}` : `${type}s/${name}`
        for (const action of ['messages', `edit/${msgid}`, `recall/${msgid}`]) {
          await deviceOf(caller).publish(`${place}/${action}`, textOf(caller))
        }
      }
    }),
    attack(world.anonymous, operations, { places: world.fewPlaces }),
    attack(
      keys.foreign,
      operations.filter(({ family }) => family === 'api')
    )
  ])
  expect(takeLeaks()).toEqual([])
})

it('an attempt to join shows no more than the group permits', { timeout }, async () => {
  const people = Object.values(world.people)
  await Promise.all(people.map(caller => attack(caller, operations, { joins: true })))
  await filler.writeLast()
  const reads = operations.filter(onlyReads)
  await Promise.all([...people, world.owner].map(caller => attack(caller, reads)))
  expect(takeLeaks()).toEqual([])
  await expect
    .poll(() => [...deviceOf(world.people.stranger).eventTypes])
    .toEqual(expect.arrayContaining(['conversation', 'update', 'presence', 'profile']))
  expect(takeLeaks()).toEqual([])
  const labelsOf = (caller: Caller) => [...world.markers.seenBy(caller)].map(({ label }) => label)
  expect(labelsOf(world.people.stranger)).toContain('file content')
  expect(labelsOf(world.people.guest)).toEqual(expect.arrayContaining(['file content', 'status']))
  expect(labelsOf(world.owner)).toContain(`text of ${world.people.stranger.name}`)
})

it("only members get a small group's receipts and presence", { timeout }, async () => {
  const { markers, owner, people, test } = world
  const settings = new SettingsOperator(test.cluster.control)
  const namespaces = [{ prefix: 'acme.order', allow: ['presence'] }]
  const changed = {
    'directory.presence': 'contacts',
    'permissions.default': 'all',
    'permissions.namespaces': namespaces
  }
  await settings.set(changed)
  const group = test.logicClient().group('acme.order')
  const { session } = group
  const uid = `acme.${markers.mark({ kind: 'contact', label: 'reader', era: 'last' })}`
  const { left, blocked } = people
  await group.create({ members: [victim, 'acme.reader', left.uid, blocked.uid] })
  await group.remove([left.uid])
  const reader = test.client('acme.reader')
  const marked = test.client(uid)
  await Promise.all([reader.connect(), marked.connect()])
  await reader.block(blocked.uid)
  const callers = [owner, ...Object.values(people)]
  await Promise.all(callers.map(caller => deviceOf(caller).watchMember('acme.reader', session)))
  await test.logicClient().append({ uid: victim, session, body: 'a' })
  await reader.markConversationRead({ session })
  await group.remove([blocked.uid])
  // The marked member joins after the removals, so its uid may reach no outsider.
  await group.add([uid])
  await test.logicClient().append({ uid: victim, session, body: 'b' })
  await expect.poll(async () => (await marked.conversations()).items[0]?.unread).toBe(1)
  await marked.markConversationRead({ session })
  await expect.poll(() => deviceOf(owner).fellows.readers).toContain(uid)
  await expect.poll(() => deviceOf(owner).fellows.online).toEqual(['acme.reader'])
  await Promise.all(callers.map(caller => deviceOf(caller).watchMember('acme.reader', session)))
  const informed = callers.filter(caller => {
    const { online, readers } = deviceOf(caller).fellows
    return [...online, ...readers].some(one => one === 'acme.reader' || one === uid)
  })
  expect(informed.map(({ name }) => name)).toEqual([owner.name])
  expect(takeLeaks()).toEqual([])
  await settings.unset(Object.keys(changed))
})

/** The same request, with each of the victim's names replaced by a nonexistent one. */
function withUnusedNames(value: unknown): unknown {
  if (typeof value === 'string') {
    return value.replace(/vera|finn|helper|lobby|closed|approval|open/g, '$&x')
  }
  if (Array.isArray(value)) return value.map(withUnusedNames)
  if (value?.constructor !== Object) return value
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, withUnusedNames(one)]))
}

it('a guest gets the same outcome for a name that exists and for one that does not', {
  timeout
}, async () => {
  const caller = world.people.otherGuest
  const withVictim = p2pSession(caller.uid, victim)
  const differences = new Set<string>()
  for (const operation of operations) {
    // The refusal of such a packet may arrive before or after the response to the next one.
    if (operation.family === 'packet' && unansweredKinds.includes(operation.kind)) continue
    const scenes = scenesOf(caller, operation, world.fewPlaces, false)
      .filter(({ uid, place, session }) => uid === caller.uid && session === place.session)
      .map(one => (one.place === world.pair ? { ...one, session: withVictim } : one))
    const all = portsOf[operation.family]
    for (const scene of scenes) {
      for (const request of requestsOf(operation, scene)) {
        const twin = withUnusedNames(request) as typeof request
        if (isDeepStrictEqual(twin, request)) continue
        const port = all[++turn % all.length]!
        const real = await deviceOf(caller).call(port, operation, request)
        const unused = await deviceOf(caller).call(port, operation, twin)
        if (real !== unused) differences.add(`${operation.name}: ${real}, but ${unused} if unused`)
      }
    }
  }
  expect([...differences]).toEqual([])
  expect(takeLeaks()).toEqual([])
})

it('the routes that only the owner may use show no secret', { timeout }, async () => {
  const untried = operations.filter(({ name }) => !outcomes.get(name)?.has('ok'))
  await attack(
    world.owner,
    untried.filter(({ family }) => family === 'route')
  )
  expect(takeLeaks()).toEqual([])
})

it('no operation works for a suspended tenant', { timeout }, async () => {
  const tenants = new TenantOperator(world.test.cluster.control)
  const { otherTenant, foreignBot } = world.people
  const served = new Set<string>()
  await tenants.changeSuspension('beta', 'suspend')
  for (const caller of [otherTenant, foreignBot, keys.foreign]) {
    const device = new Device(world, caller)
    for (const operation of operations.filter(one => !needsSecret(one))) {
      const [request] = requestsOf(
        operation,
        scenesOf(caller, operation, [world.pair], false).at(-1)!
      )
      for (const port of portsOf[operation.family]) {
        const works = async (one: Device) => (await one.call(port, operation, request!)) === 'ok'
        if ((await works(device)) && !(await works(deviceOf(world.anonymous)))) {
          served.add(`${caller.name}: ${operation.name} by ${port}`)
        }
      }
    }
    device.close()
  }
  await tenants.changeSuspension('beta', 'resume')
  expect([...served, ...takeLeaks()]).toEqual([])
})

/**
 * These operations revoke access or delete data that other operations need, so they come last, in
 * this order.
 */
const destructive =
  /Remove|RevokeGroup|Recall|Leave|Dissolve|Delete|SignOut|Reset|Ban|Deactivate|Erase|Promote/

async function attackWithKeys(chosen: readonly Operation[]): Promise<void> {
  const places = [world.pair, world.room, world.groups[0]!]
  for (const operation of chosen.filter(({ family }) => family === 'api')) {
    for (const key of keys.ofScopes) await attack(key, [operation], { places })
  }
}

it('a key gets only the data of its scopes', { timeout }, async () => {
  await filler.close()
  await attackWithKeys(operations.filter(({ name }) => !destructive.test(name)))
  expect(takeLeaks()).toEqual([])
})

it('no delayed effect shows data that the rules do not allow', { timeout }, async () => {
  const { clock, markers, owner, people, pair, guestPlaces } = world
  const scheduled = filler.releaseScheduled()
  // The users still listen at all ports. Reads by packets are the fastest.
  const allReads = operations.filter(onlyReads)
  const fast = allReads.filter(({ family, name }) => family === 'packet' || /scheduled/i.test(name))
  const readAll = async (reads: readonly Operation[]): Promise<void> => {
    const places = isLongRun ? world.places : [pair, ...guestPlaces]
    const callers = [owner, ...Object.values(people)]
    await Promise.all(callers.map(caller => attack(caller, reads, { places })))
    expect(takeLeaks()).toEqual([])
  }
  // One jump to the end would make the scheduled messages too late to be sent.
  await clock.advanceTo(clock.wallMs() + timeUnits.d + timeUnits.h)
  if (isLongRun) await readAll(isExploring ? allReads : fast)
  await clock.advanceToLastTask()
  await readAll(isLongRun ? allReads : fast)
  const unseenBy = (caller: Caller) =>
    scheduled.filter(item => !markers.seenBy(caller).has(item)).map(({ place }) => place!.name)
  expect(unseenBy(owner)).toEqual([])
  expect(unseenBy(people.guest)).toEqual([pair.name])
})

it('a key that deletes gets only the data of its scopes', { timeout }, async () => {
  const rank = ({ name }: Operation) => destructive.source.indexOf(destructive.exec(name)![0])
  const chosen = operations.filter(({ name }) => destructive.test(name))
  await attackWithKeys(chosen.sort((a, b) => rank(a) - rank(b)))
  expect(takeLeaks()).toEqual([])
})

/**
 * These need a role, a password, two scopes, a scope that no key of a tenant has, a handler, or a
 * body that is not JSON.
 */
const neverPermitted = [
  /\/(admin|console)\/|\/login$|^PUT \/v1\/files/,
  /^(REQUEST|Request|SetAccountRole|InviteGuest|DemoteMember|ListCreations|TakeOverCreation)$/,
  /^(ListTenants|(Create|Update|Suspend|Resume|Export|Erase)Tenant)$/,
  ...[...(await featureCoverage()).values()].flatMap(coverage => coverage.neverPermitted ?? [])
]

it('each operation has got a request that succeeds for some caller', () => {
  const missed = operations.flatMap(operation => {
    const all = outcomes.get(operation.name) ?? new Set()
    const isReached =
      all.has('ok') ||
      needsSecret(operation) ||
      neverPermitted.some(one => one.test(operation.name))
    return isReached && !all.has('INTERNAL') ? [] : `${operation.name}: ${[...all]}`
  })
  expect(missed).toEqual([])
})

// This replays the whole Raft log, which a long run compacts. Both runs mark the same kinds.
it('each kind of row and each collection has a marker, or a reason', {
  timeout,
  skip: isLongRun
}, async () => {
  for (const device of devices.values()) device.close()
  world.clock.close()
  await world.test.stop()
  const uncovered = await uncoveredKinds(world.test.directory, world.markers)
  expect(uncovered).toEqual([])
})
