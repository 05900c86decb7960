import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { answer, type Packet } from '@ringset/protocol/packets/packet.ts'
import type { RoleEnv } from '@ringset/protocol/role.ts'
import { reconnectWindowMs } from './connections/drain.ts'
import type { TransferOptions } from './transfer-options.ts'

/** Builds the gateway's announcement to the arbiters. */
export function announcementOf(
  options: TransferOptions,
  bootId: number,
  stopping: boolean
): PayloadOf<'ANNOUNCE'> {
  const { id, setId, nodeId, address, clientAddresses, version } = options
  return {
    role: 'transfer',
    id,
    setId,
    nodeId,
    bootId,
    address,
    clientAddresses: [...clientAddresses],
    version,
    stopping
  }
}

/** Builds the response to LOAD. */
export function loadOf(
  { limits, balance: { traits } }: TransferOptions,
  request: Packet,
  connections: number,
  hasLease: boolean
): Packet<'LOAD_OK'> {
  return answer(request, 'LOAD_OK', { connections, capacity: limits.connections, hasLease, traits })
}

/** Builds the first response to an accepted client. */
export function welcomeOf(
  { times, limits }: TransferOptions,
  env: RoleEnv,
  connections: number
): Omit<PayloadOf<'CONNECTED'>, 'position'> {
  const { heartbeatMinMs, heartbeatMaxMs } = times
  const { clusterId, origin } = env.table().table!
  return {
    heartbeatMinMs,
    heartbeatMaxMs,
    serverTimeMs: env.wallMs(),
    bodyLimitBytes: limits.bodyBytes,
    editWindowMs: limits.editWindowMs,
    clusterId: Number.parseInt(clusterId, 16),
    restoredToMs: origin?.backupAtMs,
    restoredEra: origin?.era ?? 0,
    takesDeferred: true,
    reconnectMs: reconnectWindowMs(connections)
  }
}
