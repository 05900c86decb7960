import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'

/** Replaces a chunk that a client has sent. */
export type Tampering = (piece: Buffer) => Buffer

/** A relay on the path to a port, which records all bytes and may change those of the clients. */
export class PathAttacker {
  /** What each client has sent, by connection. */
  readonly sent: Buffer[][] = []
  readonly received: Buffer[] = []
  /** Number of connections that the server has closed. */
  closed = 0
  /** Applies to the next chunk only. */
  tampering: Tampering | undefined
  readonly #target: number
  readonly #server: Server = createServer(socket => this.#forward(socket))
  readonly #sockets = new Set<Socket>()

  constructor(target: number) {
    this.#target = target
  }

  /** Resolves with its address. */
  async listen(): Promise<string> {
    await new Promise<void>(resolve => this.#server.listen(0, '127.0.0.1', resolve))
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** Whether the text was visible in any direction. */
  saw(text: string): boolean {
    return Buffer.concat([...this.sent.flat(), ...this.received]).includes(text)
  }

  /** Sends the recording of the first connection on a new one, until the server closes it. */
  replay(): Promise<void> {
    const socket = connect(this.#target, '127.0.0.1').on('error', () => {})
    socket.resume().write(Buffer.concat(this.sent[0]!))
    return new Promise(resolve => socket.once('close', () => resolve()))
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #forward(near: Socket): void {
    const far = connect({ port: this.#target, host: '127.0.0.1', noDelay: true })
    const pieces: Buffer[] = []
    this.sent.push(pieces)
    near.setNoDelay(true).on('data', (piece: Buffer) => {
      pieces.push(piece)
      far.write(this.tampering?.(Buffer.from(piece)) ?? piece)
      this.tampering = undefined
    })
    far.on('data', (piece: Buffer) => {
      this.received.push(piece)
      near.write(piece)
    })
    for (const socket of [near, far]) this.#sockets.add(socket.on('error', () => {}))
    near.on('close', () => far.destroy())
    far.on('close', () => {
      this.closed++
      near.destroy()
    })
  }
}
