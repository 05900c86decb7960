import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import type { MessageSample } from '../message-sample.ts'

interface Batch {
  readonly data: readonly {
    readonly type: string
    readonly data: { readonly conversation: string; readonly msgid: number }
  }[]
}

/** The receiver of a webhook sink, on loopback. Records when each message was first reported. */
export class EventReceiver {
  /** The arrival times, by session and msgid. */
  readonly #arrivals = new Map<string, number[]>()
  readonly #server = createServer((request, response) => {
    json(request)
      .then(batch => this.#record(batch as Batch))
      .then(
        () => response.end(),
        () => response.writeHead(500).end()
      )
  })

  /**
   * Resolves with the entry for `events.sinks`.
   * @param folder where the secret file is written.
   */
  async listen(folder: string): Promise<{ id: string; url: string; secretFile: string }> {
    const secretFile = join(folder, 'sink-secret')
    writeFileSync(secretFile, `whsec_${randomBytes(32).toString('base64')}\n`, { mode: 0o600 })
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    const { port } = this.#server.address() as AddressInfo
    return { id: 'drill', url: `http://127.0.0.1:${port}/`, secretFile }
  }

  /** Returns when a message's event arrived, on the `performance.now` clock, or 0 if it has not. */
  arrivalMs({ session, msgid }: MessageSample): number {
    return this.#arrivals.get(session)?.[msgid] ?? 0
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  #record(batch: Batch): void {
    for (const { type, data } of batch.data) {
      if (type !== 'message.created') continue
      const times = this.#arrivals.get(data.conversation) ?? []
      times[data.msgid] ??= performance.now()
      this.#arrivals.set(data.conversation, times)
    }
  }
}
