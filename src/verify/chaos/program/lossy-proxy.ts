import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

const responsesPerLoss = 10

/**
 * A TCP proxy on loopback that can lose responses. The servers hide a failover from HTTP clients,
 * so without it a drill would rarely run the retries of such a client.
 */
export class LossyProxy {
  /** If true, every tenth response is replaced by the end of its connection. */
  isLosing = false
  lost = 0
  #responses = 0
  readonly #target: URL
  readonly #sockets = new Set<Socket>()
  readonly #server = createServer({ noDelay: true }, socket => this.#forward(socket))

  /** @param target an `http:` URL. */
  constructor(target: string) {
    this.#target = new URL(target)
  }

  /** Resolves with the URL that replaces the target. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    const { port } = this.#server.address() as AddressInfo
    return `http://127.0.0.1:${port}${this.#target.pathname.replace(/\/$/, '')}`
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #forward(client: Socket): void {
    const { hostname, port } = this.#target
    const host = hostname.replace(/^\[|\]$/g, '')
    const server = connect({ host, port: Number(port || 80), noDelay: true })
    const end = (): void => {
      client.destroy()
      server.destroy()
    }
    for (const socket of [client, server]) {
      this.#sockets.add(socket)
      socket.on('error', end).on('close', () => this.#sockets.delete(socket))
    }
    let isAsked = false
    client.on('close', end).on('data', () => {
      isAsked = true
    })
    server.on('data', () => {
      if (isAsked && this.isLosing && ++this.#responses % responsesPerLoss === 0) {
        this.lost++
        end()
      }
      isAsked = false
    })
    client.pipe(server).pipe(client)
  }
}
