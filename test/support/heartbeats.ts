import type { PayloadOf } from '@ringset/protocol/packets'

export const position = { slotEpoch: 1, index: 5 }

/** The fields of PONG and SYNC_OK if nothing has changed. */
export const noChanges = { heads: [], reads: [], position, compare: false }

export function pongWith(fields: Partial<PayloadOf<'PONG'>> = {}): PayloadOf<'PONG'> {
  return { serverTimeMs: 1, more: false, ...noChanges, ...fields }
}

/** CONNECTED with heartbeats from 30 to 300 s. */
export function welcomeWith(bodyLimitBytes = 65_536): PayloadOf<'CONNECTED'> {
  const times = {
    heartbeatMinMs: 30_000,
    heartbeatMaxMs: 300_000,
    reconnectMs: 1_000,
    restoredEra: 0
  }
  return { ...times, serverTimeMs: 1, clusterId: 7, bodyLimitBytes, position }
}
