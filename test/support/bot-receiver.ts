import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import type { PublicEvent } from '@ringset/services/foundation'

/** The program behind the webhook of a bot. */
export class BotReceiver {
  /** In the order of their first arrival. */
  readonly events: PublicEvent[] = []
  /** Requests get status 503. */
  isDown = false
  url = ''
  readonly #server = createServer(async (request, response) => {
    const body = (await json(request).catch(() => ({ data: [] }))) as { data: PublicEvent[] }
    if (this.isDown) response.statusCode = 503
    else this.events.push(...body.data.filter(({ id }) => !this.events.some(old => old.id === id)))
    response.end()
  })

  async start(): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
    return this
  }

  texts(): unknown[] {
    return this.events.flatMap(({ type, data }) => (type === 'message.created' ? [data.text] : []))
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }
}
