import { connect, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'

type Bytes = Buffer | string
/**
 * Bytes to send, or an action, which may return bytes to send. Once a step in `signsIn` has been
 * sent in full, the listener may keep a silent connection.
 */
export type Step = Bytes | ((client: HostileClient) => unknown) | { readonly signsIn: Step }
export type Request = readonly Step[]

/** A client that reads only what a step needs, and never closes its side unless it is told to. */
export class HostileClient {
  /** Carries the protocol: `tcp`, or TLS over it. */
  socket: Socket
  readonly tcp: Socket
  mayStay = false
  /** Further bytes of TLS records are dropped, and `onTlsCut` is called. */
  tlsBytesLeft = Number.POSITIVE_INFINITY
  onTlsCut = (): void => {}

  /** @param localAddress the client's loopback address. */
  constructor(port: number, localAddress = '127.0.0.1') {
    const from = localAddress === '127.0.0.1' ? {} : { localAddress }
    this.tcp = connect({ ...from, port, host: '127.0.0.1', noDelay: true, allowHalfOpen: true })
    this.socket = this.tcp.on('error', () => {})
  }

  /** Waits for a socket event, or for the socket to close. */
  event(name: string): Promise<void> {
    return new Promise(resolve => {
      if (this.socket.destroyed) resolve()
      else this.socket.once(name, resolve).once('end', resolve).once('close', resolve)
    })
  }

  startTls(more: ConnectionOptions = {}): Promise<void> {
    // Node crashes when resetting a socket whose handle a TLS client has taken over.
    const { tcp } = this
    const socket = new Duplex({
      read: () => tcp.resume(),
      write: (bytes: Buffer, _, done) => {
        const sent = bytes.subarray(0, this.tlsBytesLeft)
        this.tlsBytesLeft -= sent.length
        tcp.write(sent, () => done())
        if (sent.length < bytes.length) this.onTlsCut()
      },
      final: done => tcp.end(done)
    })
    tcp.on('data', bytes => socket.push(bytes) || tcp.pause()).on('end', () => socket.push(null))
    tcp.on('close', () => socket.destroy())
    socket.on('close', () => tcp.destroy())
    const options = { ...more, socket, rejectUnauthorized: false, allowHalfOpen: true }
    this.socket = connectTls(options).on('error', () => {})
    return this.event('secureConnect')
  }

  /** Sends the bytes repeatedly until the connection is closed. */
  repeat(bytes: Bytes): void {
    const timer = setInterval(() => this.socket.write(bytes), 50).unref()
    this.socket.once('close', () => clearInterval(timer))
  }

  /** @param share the fraction of the step's bytes to send, at least one byte. */
  async perform(step: Step, share = 1): Promise<void> {
    if (typeof step === 'object' && 'signsIn' in step) {
      this.mayStay = share === 1 || typeof step.signsIn === 'function'
      return this.perform(step.signsIn, share)
    }
    const result = typeof step === 'function' ? await step(this) : step
    if (typeof result !== 'string' && !Buffer.isBuffer(result)) return
    const bytes = Buffer.from(result)
    this.socket.write(bytes.subarray(0, Math.max(1, Math.floor(bytes.length * share))))
  }

  /** Waits until a listener in this process has handled what was sent. */
  async settle(turns = 5): Promise<void> {
    for (let turn = 0; turn < turns; turn++) await nextTurn()
  }

  reset(): void {
    if (!this.tcp.destroyed) this.tcp.resetAndDestroy()
    this.socket.destroy()
  }
}
