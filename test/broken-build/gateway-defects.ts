import type { Packet } from '@ringset/protocol/packets'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import { withMethods } from '../mutants/mutant.ts'

/** A gateway that passes packets of its clients on through `receive`. */
export function receiving(
  receive: (connId: number, received: Packet, pass: () => void) => void
): NonNullable<Tampering['transfer']> {
  return role => {
    const { onClientPacket } = role
    role.onClientPacket = (connId, received) => {
      receive(connId, received, () => onClientPacket.call(role, connId, received))
    }
  }
}

/** Each message of one user is processed three seconds late. */
export function delaysOneUser(): Tampering {
  const slow = new Set<number>()
  return {
    links: links =>
      withMethods(links, {
        authenticated: (connId, uid) => {
          if (uid.endsWith('-7')) slow.add(connId)
          links.authenticated(connId, uid)
        }
      }),
    transfer: receiving((connId, { kind }, pass) => {
      if (kind === 'SEND' && slow.has(connId)) setTimeout(pass, 3_000)
      else pass()
    })
  }
}

/** Each acknowledgement is sent one and a half seconds late. */
export function delaysAcknowledgements(isActive = () => true, delayMs = 1_500): Tampering {
  return {
    links: links =>
      withMethods(links, {
        send: (connId, sent) => {
          if (sent.kind !== 'ACK' || !isActive()) return links.send(connId, sent)
          setTimeout(() => links.send(connId, sent), delayMs)
          return true
        }
      })
  }
}

/** Messages that a client sends in a burst, such as after an outage, are reversed. */
export function reversesBacklog(): Tampering {
  const backlogs = new Map<number, (() => void)[]>()
  return {
    transfer: receiving((connId, { kind, payload }, pass) => {
      if (kind !== 'SEND') return pass()
      payload.order = undefined
      const backlog = backlogs.get(connId)
      if (backlog !== undefined) return void backlog.push(pass)
      backlogs.set(connId, [pass])
      setTimeout(() => {
        const all = backlogs.get(connId)!.reverse()
        backlogs.delete(connId)
        for (const one of all) one()
      }, 20)
    })
  }
}

/** Each packet of a client is logged. */
export function logsPackets(): Tampering {
  return {
    transfer: receiving((connId, packet, pass) => {
      const line = { level: 'info', event: 'client_packet', connId, packet }
      process.stderr.write(`${JSON.stringify(line)}\n`)
      pass()
    })
  }
}

/** 100 KiB are kept for each acknowledged message. */
export function leaksMemory(): Tampering {
  const kept: Buffer[] = []
  return {
    links: links =>
      withMethods(links, {
        send: (connId, sent) => {
          if (sent.kind === 'ACK') kept.push(Buffer.alloc(100 * 1_024, 1))
          return links.send(connId, sent)
        }
      })
  }
}
