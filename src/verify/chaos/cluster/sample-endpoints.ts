import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'

/** Two HTTP endpoints on loopback that serve one handler of a temporary cluster. */
export class SampleEndpoints {
  readonly handler = 'ringset-drill-http.echo'
  /** Called with the `id` in the data of each request that an endpoint runs. */
  onRun = (_id: string): void => {}
  readonly #servers = [1, 2].map(() =>
    createServer((request, response) => {
      json(request)
        .then(body => this.onRun(Object(body).data.data.id))
        .then(
          () => response.writeHead(204).end(),
          () => response.writeHead(400).end()
        )
    })
  )

  /**
   * Resolves with the entries for `handlers.endpoints`.
   * @param folder where the secret file is written.
   */
  listen(folder: string) {
    const secretFile = join(folder, 'endpoint-secret')
    writeFileSync(secretFile, `whsec_${randomBytes(32).toString('base64')}\n`, { mode: 0o600 })
    return Promise.all(
      this.#servers.map(async (server, i) => {
        await once(server.listen(0, '127.0.0.1'), 'listening')
        const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
        return { id: `drill-http-${i + 1}`, url, secretFile, names: [this.handler] }
      })
    )
  }

  /** Stops the first endpoint for the rest of the drill. */
  killFirst(): void {
    this.#servers[0]!.close().closeAllConnections()
  }

  close(): void {
    for (const server of this.#servers) server.close().closeAllConnections()
  }
}
