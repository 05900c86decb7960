import type { ErrorCode } from '@ringset/base'
import type { ClientLinks } from '@ringset/protocol'
import type { KindName, Packet } from '@ringset/protocol/packets'

/** Client connections that only record their calls. */
export class FakeClientLinks implements ClientLinks {
  readonly sent: { connId: number; packet: Packet }[] = []
  readonly closed = new Map<number, ErrorCode | undefined>()
  /** The account of each authenticated connection. */
  readonly trusted = new Map<number, string>()
  readonly charged: { account: string; workBytes: number }[] = []
  /** Pushes to these are dropped, as above the soft limit. */
  readonly stuffed = new Set<number>()

  send(connId: number, packet: Packet): boolean {
    if (this.closed.has(connId)) return false
    if (packet.kind.endsWith('PUSH') && this.stuffed.has(connId)) return false
    this.sent.push({ connId, packet })
    return true
  }

  authenticated(connId: number, account: string): void {
    this.trusted.set(connId, account)
  }

  charge(account: string, workBytes: number): void {
    this.charged.push({ account, workBytes })
  }

  close(connId: number, code?: ErrorCode): void {
    if (!this.closed.has(connId)) this.closed.set(connId, code)
  }

  /** Returns and removes the packets of one kind that were sent to a connection. */
  take<K extends KindName>(connId: number, kind: K): Packet<K>[] {
    const taken: Packet<K>[] = []
    for (let i = 0; i < this.sent.length;) {
      const { connId: to, packet } = this.sent[i]!
      if (to === connId && packet.kind === kind) {
        taken.push(packet as Packet<K>)
        this.sent.splice(i, 1)
      } else i++
    }
    return taken
  }
}
