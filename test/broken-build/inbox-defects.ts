import type { Tampering } from '../../src/verify/sim/tampering.ts'
import { withMethods } from '../mutants/mutant.ts'

/** Gateways drop the results of each search. */
export function findsNothing(): Tampering {
  return {
    links: links =>
      withMethods(links, {
        send: (connId, sent) => {
          if (sent.kind !== 'SEARCH_OK') return links.send(connId, sent)
          return links.send(connId, { ...sent, payload: { ...sent.payload, results: [] } })
        }
      })
  }
}

/** Gateways report 0 as the number for every badge. */
export function clearsBadges(): Tampering {
  return {
    links: links =>
      withMethods(links, {
        send: (connId, sent) => {
          if (sent.kind !== 'CONVERSATIONS_OK') return links.send(connId, sent)
          const totals = sent.payload.totals && { ...sent.payload.totals, notified: 0 }
          return links.send(connId, { ...sent, payload: { ...sent.payload, totals } })
        }
      })
  }
}
