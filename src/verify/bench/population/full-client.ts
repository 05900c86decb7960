import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { RingsetError } from '@ringset/base'
import { createClient } from '@ringset/sdk/client'
import type { CreateClient } from './population-client.ts'

const textLength = 100

/**
 * Clients of the public SDK, which send texts. They do all the work of an application's client, so
 * one process can run fewer of them than of `LightClient`. They have their own timers and timeouts.
 * @param program the path of another build's `ringset.js`, to use that build's SDK.
 */
export function fullClients(program: string | undefined): CreateClient {
  const sdk: { createClient: typeof createClient } =
    program === undefined ? { createClient } : createRequire(resolve(program))('ringset/client')
  return (host, uid) => {
    const client = sdk.createClient({ uid, token: host.token(uid), addresses: host.addresses })
    client.on('message', ({ from, text }) => {
      if (from !== uid && text !== undefined) host.onMessage(Number.parseInt(text, 10))
    })
    return {
      start() {
        client.connect().then(() => host.onCaughtUp(this), host.onFailed)
      },
      tick: () => false,
      send(session, id, _deadlineAtMs, onDone) {
        client.send(session, `${id}`.padEnd(textLength, 'x')).then(onDone, onDone)
      },
      interrupt() {
        throw new RingsetError('INTERNAL', 'the public SDK cannot drop its connection')
      },
      close: () => void client.close()
    }
  }
}
