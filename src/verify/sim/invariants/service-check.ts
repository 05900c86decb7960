import { simRooms } from '../users/room-listener.ts'
import type { SimDevice } from '../users/sim-device.ts'
import type { World } from '../world.ts'
import { SimFailure } from './invariants.ts'

/** The usual timeout. It is below most heartbeat intervals, as heartbeats mask missing pushes. */
const usualMs = 3_500
/** The limit if machines are dead. Devices try one address at a time, including dead addresses. */
const withDeadMs = 20_000
const perDeadMs = 10_000
/**
 * The timeout for rejoining a room. A client pauses up to 12 s between two joins, and a dead
 * gateway counts until its lease expires.
 */
const rejoinMs = 30_000
/** Gateways subscribe to the rooms of a new leader within this time. */
const resubscribeMs = 1_000
const roomAttempts = 5
const pollMs = 50
const messagesEach = 2

/**
 * Checks that users can send, read and reconnect promptly when there are no faults. Call it when
 * the cluster is idle. Throws `service` or `presence`.
 */
export function checkService(world: World): void {
  const { devices, gates, nodes, swarm } = world
  // Disable disk stalls, since several in a row would exceed any limit. One may be in progress.
  for (const { drive } of nodes) drive.mayStall = false
  const promptMs = usualMs + (swarm.diskSpikes > 0 ? swarm.diskSpikeMs : 0)
  const dead = nodes.filter(({ powered }) => !powered).length
  // Allow extra time for retired processes. Their addresses refuse connections at once, but a
  // device backs off after each refusal.
  const refusing = nodes.filter(({ retired }) => retired).length
  const connectMs = dead > 0 ? withDeadMs + dead * perDeadMs : promptMs + refusing * usualMs
  if (swarm.rooms) checkRooms(world, promptMs)
  const connections = devices.map(device => gates.connectionOf(device)?.connId)
  for (const device of devices) device.sendSome(messagesEach)
  within(world, 'service', waiting(world), promptMs)
  for (const [i, device] of devices.entries()) {
    if (gates.connectionOf(device)?.connId === connections[i]) continue
    throw new SimFailure('service', `${device.name} lost its connection without a fault`)
  }
  for (const device of devices) device.stop()
  within(world, 'presence', wrongPresence(world, 0), promptMs)
  for (const device of devices) device.start()
  within(world, 'service', waiting(world), connectMs)
  within(world, 'presence', wrongPresence(world, 1), promptMs)
}

/**
 * Checks that after the faults each device rejoins its room, sees the listener count and receives
 * messages.
 */
function checkRooms(world: World, promptMs: number): void {
  const audienceOf = (room: string): SimDevice[] =>
    world.devices.filter(({ rooms }) => rooms.room === room)
  const miscounted = (): string | undefined => {
    const device = world.devices.find(
      ({ rooms }) => rooms.listeners !== audienceOf(rooms.room).length
    )
    return (
      device && `${device.name} sees ${device.rooms.listeners} listeners in ${device.rooms.room}`
    )
  }
  within(world, 'rooms', miscounted, rejoinMs)
  for (const room of simRooms) checkBroadcast(world, room, audienceOf(room), promptMs)
}

/**
 * Checks that a room message reaches all listeners. Listeners may miss a message while the leader
 * changes, which a stalled disk can cause even after the faults. Only then is another message sent.
 */
function checkBroadcast(world: World, room: string, audience: SimDevice[], promptMs: number): void {
  const { kernel, nodes } = world
  const view = nodes.find(({ retired }) => !retired)!.keeper.view()
  const { setId } = view.owner(view.slotOf(room))!
  const termOfHome = () => world.leadersOf(setId)[0]?.api.status().term
  for (let attempt = 1; ; attempt++) {
    const term = termOfHome()
    kernel.runUntil(kernel.nowMs() + resubscribeMs)
    let number = -1
    audience[0]?.rooms.send(accepted => {
      number = accepted
    })
    const unreached = (): string | undefined => {
      const device = audience.find(({ rooms }) => !rooms.received.has(number))
      return device && `${device.name} has not received message ${number} of ${room}`
    }
    const byMs = kernel.nowMs() + promptMs
    while (unreached() && kernel.nowMs() < byMs) kernel.runUntil(kernel.nowMs() + pollMs)
    if (unreached() === undefined) return
    if (termOfHome() === term || attempt === roomAttempts) {
      throw new SimFailure('rooms', `after ${promptMs} ms ${unreached()}`)
    }
  }
}

/** Runs the cluster until `problem` returns undefined. */
function within(
  { kernel }: World,
  check: string,
  problem: () => string | undefined,
  mostMs: number
): void {
  const byMs = kernel.nowMs() + mostMs
  for (let found = problem(); found !== undefined; found = problem()) {
    if (kernel.nowMs() >= byMs) throw new SimFailure(check, `after ${mostMs} ms ${found}`)
    kernel.runUntil(kernel.nowMs() + pollMs)
  }
}

const waiting = (world: World) => (): string | undefined => {
  for (const device of world.devices) {
    const found = unserved(world, device)
    if (found !== undefined) return found
  }
  return undefined
}

/** Describes what a device is still waiting for. */
export function unserved(world: World, device: SimDevice): string | undefined {
  const { name, state, unfinished, uid, held } = device
  if (unfinished > 0) return `${unfinished} sends of ${name} have not completed`
  if (state !== 'connected') return `${name} is ${state}`
  for (const session of world.sessions) {
    if (!world.members(session).includes(uid)) continue
    const latest = world.latestOf(session)
    const own = held.get(session) ?? 0
    if (own < latest) return `${name} has ${own} of ${latest} messages of ${session}`
  }
  return undefined
}

/**
 * Finds users whose presence a backend gets wrong.
 * @param each the expected number of connections per device.
 */
function wrongPresence(world: World, each: 0 | 1): () => string | undefined {
  const { backends, devices } = world
  const [backend] = backends
  const shown = new Map<string, number | undefined>()
  const uids = new Set(devices.map(({ uid }) => uid))
  return () => {
    if (backend === undefined) return undefined
    for (const uid of uids) {
      const wanted = each * devices.filter(device => device.uid === uid).length
      const count = shown.get(uid)
      if (count === wanted) continue
      backend.lookup(uid, connections => shown.set(uid, connections))
      return `${uid} is shown with ${count ?? 'unknown'} connections instead of ${wanted}`
    }
    return undefined
  }
}
