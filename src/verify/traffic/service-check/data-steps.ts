import { pause } from '@ringset/base/async'
import type { ClusterConfig } from '@ringset/control/config'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { isConnected } from '../driver.ts'
import { type CheckUsers, onMessage } from './check-users.ts'
import { countDevices } from './device-steps.ts'

const idleMs = 5_000
const heartbeatBytes = 50
/**
 * Heartbeats allowed beyond those that the cluster requires in this period, since one may be due at
 * any moment.
 */
const spareHeartbeats = 4
const messages = 10
const wantedBytes = 2_000
/** The overhead allowed per message: enough for headers, but not for a second copy of the body. */
const overheadBytes = 1_000

/** Checks how much data a phone receives while it is idle, and for messages. */
export async function measureData(
  users: CheckUsers,
  backend: LogicClient,
  prefix: string,
  { limits, presence }: ClusterConfig
): Promise<void> {
  const heartbeats = Math.floor(idleMs / presence.heartbeatMaxMs) + spareHeartbeats
  const messageBytes = Math.min(wantedBytes, limits.bodyBytes)
  const phone = users.metered(`${prefix}kim`)
  const { client } = phone
  let received = 0
  onMessage(client, () => received++)
  await users.connect(client)
  // The token expires in a day. The reported connection time must not be the expiry time.
  await countDevices(users, backend, client.uid, [`mobile ${client.deviceId}`])
  const beforeBytes = phone.receivedBytes
  await pause(idleMs)
  const idleBytes = phone.receivedBytes - beforeBytes
  if (isConnected(phone) && idleBytes > heartbeats * heartbeatBytes) {
    users.wrong.push(`an idle phone received ${idleBytes} bytes in ${idleMs / 1_000} s`)
  }
  const earlierBytes = phone.receivedBytes
  for (let number = 1; number <= messages; number++) {
    const body = new Uint8Array(messageBytes)
    await backend.append({ uid: `${prefix}leo`, to: client.uid, body })
    await users.soon('a phone receives a message', () => received === number)
  }
  const bytes = Math.ceil((phone.receivedBytes - earlierBytes) / messages)
  if (bytes > messageBytes + overheadBytes) {
    users.wrong.push(`a phone received ${bytes} bytes per message of ${messageBytes} bytes`)
  }
}
