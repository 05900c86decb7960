import type { SyncRequest } from '@ringset/net/proto/api'
import type { Plain } from '@ringset/net/rpc'
import { checkUid, type DeviceClass, groupSession, parseSession } from '@ringset/protocol'

type Included = 'conversations' | 'typing' | 'presence' | 'profiles'

/** What a call to `Sync` asks for in addition to messages. */
export interface Subscription {
  readonly include: ReadonlySet<Included>
  readonly deviceClass: DeviceClass
  readonly watch: readonly string[]
  /** The sessions of the groups whose members' presence the device asks for. */
  readonly watchGroups: readonly string[]
  /** The sessions that the application shows. Undefined unless the device is passive. */
  readonly shown: readonly string[] | undefined
}

/** Throws BAD_UID and BAD_SESSION. */
export function subscriptionOf(request: Plain<SyncRequest>): Subscription {
  const { include, deviceClass = 'bot', watch, passive, shown } = request
  for (const uid of watch) checkUid(uid)
  for (const session of shown) parseSession(session)
  return {
    include: new Set(include as readonly Included[]),
    deviceClass: deviceClass as DeviceClass,
    watch: [...new Set(watch)].sort(),
    watchGroups: [...new Set(request.watchGroups)].sort().map(groupSession),
    shown: passive ? [...new Set(shown)].sort() : undefined
  }
}

/** Whether two subscriptions differ only in the lists that a connected device can change. */
export function needsSameDevice(one: Subscription, other: Subscription): boolean {
  const kindOf = ({ include, deviceClass, shown }: Subscription): string =>
    `${[...include].sort()} ${deviceClass} ${shown === undefined}`
  return kindOf(one) === kindOf(other)
}
