/* What it costs a device to start, to reconnect and to catch up. */

import type { ClientSettings } from '@ringset/sdk/client'
import { MqttDevice } from './mqtt-device.ts'
import { exactly, type Interface, type Operation, range } from './operation.ts'
import { accounts, customer, sendMany, sentence, shop } from './shapes.ts'
import type { World } from './world.ts'

/** Connects, waits until the device is up to date and has got `expected` messages, and leaves. */
type Visit = (expected?: number) => Promise<number>

/** Each returns the visits of one device, which remembers its position between them. */
export const deviceKinds = {
  async SDK(world: World, uid: string): Promise<Visit> {
    const settings: ClientSettings = { store: new world.sdk.MemoryStore() }
    return async (expected = 0) => {
      const client = await world.device(uid, settings)
      let received = 0
      client.on('message', () => received++)
      // Only a device that is up to date gets a new message at once.
      await world.until(() => received >= expected, 2)
      await client.send({ to: uid }, 'here')
      await world.until(() => received > expected, 2)
      await client.close()
      return received - 1
    }
  },
  async HTTP(world: World, uid: string): Promise<Visit> {
    const api = await world.apiOf(uid)
    const device = world.freshName()
    let since: string | undefined
    return async (expected = 0) => {
      let received = 0
      do {
        const page = await api.sync({ device, since, waitSeconds: expected && 2 })
        received += page.events.filter(({ type }) => type === 'message').length
        since = page.next
      } while (received < expected)
      return received
    }
  },
  async MQTT(world: World, uid: string): Promise<Visit> {
    const clientId = world.freshName()
    return async (expected = 0) => {
      const device = await MqttDevice.connect(world, uid, clientId)
      await device.subscribe()
      await world.until(() => device.received >= expected, 2)
      await device.close()
      return device.received
    }
  }
} satisfies Partial<Record<Interface, unknown>>

type DeviceKind = keyof typeof deviceKinds
const kinds = Object.keys(deviceKinds) as DeviceKind[]

/** @param arrange runs before the device exists, or after its first visit if it `isKnown`. */
export function visits(
  name: string,
  uid: string,
  { isKnown, vias = kinds }: { isKnown: boolean; vias?: readonly DeviceKind[] },
  arrange: (world: World) => Promise<unknown>
): Operation[] {
  return vias.map(via => ({
    name,
    via,
    unit: 'device',
    async prepare(world) {
      const { shape } = accounts.find(account => account.uid === uid)!
      await world.once(shape)
      const visit = await deviceKinds[via](world, uid)
      if (isKnown) await visit()
      await arrange(world)
      // The first connection of a process loads code, which is not the device's cost.
      await (await deviceKinds[via](world, world.freshName()))()
      return () => visit().then(() => 1)
    }
  }))
}

/** Has the shop write to more customers than a heartbeat can report. */
export async function makeBusy(world: World): Promise<void> {
  const customers = await world.once(shop)
  const draft = (i: number) => ({ uid: 'shop', to: customer(i % customers), body: sentence(world) })
  await sendMany(world, 2_000, draft)
}

const missed = 10_000
const catchUps = kinds.map(
  (via): Operation => ({
    name: 'catch up on 10,000 messages',
    via,
    unit: 'message',
    async prepare(world) {
      const uid = world.freshName()
      const senders = range(2_000).map(customer)
      const draft = (i: number) => ({ uid: senders[i % 2_000]!, to: uid, body: sentence(world) })
      const visit = await deviceKinds[via](world, uid)
      await visit()
      await sendMany(world, missed, draft)
      return async () => exactly(missed, await visit(missed))
    }
  })
)

export async function restart({ cluster, logic }: World): Promise<void> {
  await cluster.stopNode('n1')
  await cluster.startNode('n1')
  await cluster.waitReady()
  await logic.lookup(['shop'])
}

const nothing = async (): Promise<void> => {}

export const deviceOperations: Operation[] = [
  ...accounts.flatMap(({ name, uid }) => [
    ...visits(`new device, ${name}`, uid, { isKnown: false }, nothing),
    ...visits(`reconnect, ${name}`, uid, { isKnown: true }, nothing)
  ]),
  ...visits('new device, busy shop', 'shop', { isKnown: false }, makeBusy),
  ...catchUps,
  ...visits('new device, shop after a restart', 'shop', { isKnown: false, vias: ['SDK'] }, restart)
]
