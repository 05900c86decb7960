import type { NodeContext } from '@ringset/node/host'
import { isFrom, pushEndpoint } from '@ringset/protocol'
import { answer } from '@ringset/protocol/packets'
import { isProduction } from '@ringset/routing-table'
import { credentialRefusal } from '@ringset/routing-table/access'
import type { ServiceContext } from '@ringset/services/foundation'
import {
  type EntryContext,
  type EntryService,
  type ServedMethods,
  serveMethods
} from '@ringset/services/routes'
import { PushService } from './push.ts'

const methods: ServedMethods = {
  getQuietHours: { fields: [] },
  setQuietHours: { fields: ['hours'] },
  getPushKey: { fields: [] },
  subscribePush: {
    fields: ['deviceId', 'endpoint', 'keys', 'service', 'token', 'showsText']
  },
  unsubscribePush: { fields: ['deviceId'] },
  listPushDevices: { fields: [] },
  testPush: { fields: [] }
}

const services = new WeakMap<ServiceContext['records'], PushService>()

/** The entry points and the methods of a node share one sender. */
export function serviceOf(context: ServiceContext): PushService {
  const { asBackend, directory, records, table } = context
  const service =
    services.get(records) ??
    new PushService({
      ...context,
      nameOf: uid => directory.displayName(uid),
      isProduction: () => isProduction(table().table),
      reread: async ref =>
        (await asBackend().request(ref.uid, 'NOTIFICATION_READ', ref)).notification,
      async validSignIns(uid) {
        const [access] = (await asBackend().request(uid, 'LOOKUP', { uids: [uid] })).users
        return ({ signInId: issuedAtMs, keyStamp }) =>
          !credentialRefusal({ uid, issuedAtMs, keyStamp }, table().table, access!)
      }
    })
  services.set(records, service)
  return service
}

/** Receives the leaders' notifications, and serves the methods at each entry point. */
export function pushService(context: ServiceContext, node: NodeContext): EntryService {
  const service = serviceOf(context)
  node.serve(pushEndpoint(node.nodeId), (from, received) => {
    if (received.kind !== 'WEB_PUSH' || !isFrom(from, 'router')) return undefined
    return answer(received, 'WEB_PUSH_OK', { backlog: service.notify(received.payload.items) })
  })
  return entry => servePush(entry, service)
}

/** Serves the methods, and removes a subscription when its sign-in is revoked. */
export function servePush(entry: EntryContext, service: PushService): void {
  entry.signIns.onEnd(({ uid, signInId }) =>
    service.unsubscribe(uid, one => one.signInId === signInId)
  )
  entry.routes.app.addHook('onClose', async () => service.close())
  serveMethods(entry, methods)
}
