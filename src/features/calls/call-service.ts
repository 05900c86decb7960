import { isSuspended } from '@ringset/routing-table/access'
import type { ServiceContext } from '@ringset/services/foundation'
import type { Caller, EntryService } from '@ringset/services/routes'
import { z } from 'zod'
import { callRequests } from './call-requests.ts'
import { CallStore } from './call-store.ts'
import { MediaRequests } from './media/media-requests.ts'
import { Signalling } from './signalling.ts'
import { DialOutPollers } from './telephones/dial-out-pollers.ts'

const answer = z.looseObject({}).describe('See docs/internals/calls.md.')
const options = { bodyLimit: 32 * 1024 }

/**
 * Runs the call tasks on an API server in a cluster without entry points. Such a cluster has only
 * dial-outs, and so no sign-ins to check. Returns the function that stops the polling.
 */
export function handleDialOutTasks(context: ServiceContext): () => void {
  const store = new CallStore(context)
  const pollers = new DialOutPollers(context, store)
  store.runTasks(
    async () => false,
    call => pollers.takeOver(call)
  )
  return () => {
    pollers.close()
    store.servers.close()
  }
}

/** The routes and tasks of calls: see docs/internals/calls.md. */
export function callService(context: ServiceContext): EntryService {
  return ({ routes, callers }) => {
    const store = new CallStore(context)
    const signalling = new Signalling(context, store)
    const media = new MediaRequests(context, store)
    const pollers = new DialOutPollers(context, store)
    const access = 'guest'
    const post = <Body>(
      name: string,
      summary: string,
      body: z.ZodType<Body>,
      handle: (caller: Caller, body: Body) => Promise<unknown>
    ): void =>
      routes.add(
        { method: 'POST', path: `/calls/${name}`, access, summary, body, options, answer },
        async call => Object(await handle(call.caller, call.body))
      )
    store.runTasks(
      async caller => isSuspended(context.table().table, caller.uid) || callers.hasEnded(caller),
      call => pollers.takeOver(call)
    )
    for (const name of ['started', 'ended', 'failed', 'moved'])
      context.metrics.count(`calls_${name}_total`, 0)
    routes.app.addHook('onClose', async () => {
      pollers.close()
      store.servers.close()
    })
    routes.add(
      {
        method: 'GET',
        path: '/calls',
        access,
        summary: 'Get the active call in a conversation or room',
        answer,
        query: callRequests.status
      },
      ({ caller, query }) => signalling.status(caller.uid, query).then(status => ({ ...status }))
    )
    post(
      'start',
      'Starts a call, or joins the one in progress',
      callRequests.start,
      (caller, body) => signalling.start(caller, body)
    )
    post(
      'answer',
      'Answers a call, unless another device has',
      callRequests.answer,
      (caller, body) => signalling.answer(caller, body)
    )
    post('decline', 'Declines a call on all devices', callRequests.leave, ({ uid }, body) =>
      signalling.leave(uid, body, 'decline')
    )
    post('leave', 'Leaves a call', callRequests.leave, ({ uid }, body) =>
      signalling.leave(uid, body, 'leave')
    )
    post(
      'sync',
      'Keeps a device in a call, and carries its signalling',
      callRequests.sync,
      (caller, body) => signalling.sync(caller, body)
    )
    post(
      'media',
      'Opens or keeps a connection to the media server',
      callRequests.media,
      (caller, body) => media.handle(caller, body)
    )
  }
}
