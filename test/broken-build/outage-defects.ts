import type { Role } from '@ringset/protocol'
import { answer, errorPayload, type Packet } from '@ringset/protocol/packets'
import { Router } from '@ringset/router'
import { Transfer } from '@ringset/transfer'
import { Leases } from '../../src/router/conversation/users/leader/leases.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import { reachingCore } from '../mutants/core-of.ts'
import { withMethods } from '../mutants/mutant.ts'
import { reportsOffline } from '../mutants/presence.ts'
import { neverCampaigns } from '../mutants/raft-votes.ts'
import { delaysAcknowledgements, receiving } from './gateway-defects.ts'

/** Returns a function that says for each known peer of these roles whether it is connected. */
function watchPeers(roles: RegExp): () => boolean[] {
  const isUp = new Map<string, boolean>()
  for (const role of [Router.prototype, Transfer.prototype] as Role[]) {
    const { onPeer } = role
    role.onPeer = function (peer, up, refused) {
      if (roles.test(peer)) isUp.set(peer, up)
      onPeer.call(this, peer, up, refused)
    }
  }
  return () => [...isUp.values()]
}

function whileNodeDead(): () => boolean {
  const peers = watchPeers(/^(router|arbiter|transfer)\//)
  return () => peers().includes(false)
}

/** No router starts an election while it has lost all arbiters, or has restarted without them. */
export function electionNeedsArbiter(): Tampering {
  const arbiters = watchPeers(/^arbiter\//)
  const { createReplica } = reachingCore(neverCampaigns(() => !arbiters().includes(true)))
  return {
    createReplica: (create, site) =>
      site.group === 'arbiter' ? create() : createReplica!(create, site)
  }
}

/** Once a node has crashed, routers ignore every other lookup of several users, for good. */
export function dropsLookups(): Tampering {
  const isNodeDead = whileNodeDead()
  let isBroken = false
  const { onPacket } = Router.prototype
  Router.prototype.onPacket = function (from: string, received: Packet) {
    isBroken ||= isNodeDead()
    const isBatch = received.kind === 'LOOKUP' && received.payload.uids.length > 3
    if (!isBroken || !isBatch || received.sequence % 2 === 0) onPacket.call(this, from, received)
  }
  return {}
}

/** While any node is dead, routers answer every other lookup of several users with an error. */
export function failsLookups(): Tampering {
  const isNodeDead = whileNodeDead()
  let count = 0
  return {
    packet: sent => {
      const isBatch = sent.kind === 'LOOKUP_OK' && sent.payload.users.length > 3
      if (!isBatch || !isNodeDead() || count++ % 2 === 0) return sent
      return answer(sent, 'ERROR', errorPayload('INTERNAL'))
    }
  }
}

/** Routers wait 900 ms after the loss of a peer before they start an election. */
export function slowElections(): Tampering {
  let lostAtMs = Number.NEGATIVE_INFINITY
  const connected = new Set<string>()
  const { onPeer } = Router.prototype as Role
  Router.prototype.onPeer = function (peer: string, up: boolean, refused: boolean) {
    if (up) connected.add(peer)
    else if (connected.delete(peer)) lostAtMs = performance.now()
    onPeer.call(this, peer, up, refused)
  }
  return reachingCore(neverCampaigns(() => performance.now() - lostAtMs < 900))
}

/** Routers start an election only when their leader has been silent for ten seconds. */
export function tenSecondElections(): Tampering {
  const { createReplica } = reachingCore({
    core: state => {
      let heardAtMs = Number.NEGATIVE_INFINITY
      let { elapsed } = state
      // Each message from the leader resets `elapsed`.
      Object.defineProperty(state, 'elapsed', {
        get: () => elapsed,
        set: (ticks: number) => {
          elapsed = ticks
          if (ticks <= 0 && state.leader !== 0) heardAtMs = performance.now()
        }
      })
      neverCampaigns(() => performance.now() - heardAtMs < 10_000).core!(state)
    }
  })
  return {
    createReplica: (create, site) =>
      site.group === 'arbiter' ? create() : createReplica!(create, site)
  }
}

export const offlineWhileNodeDead = (): Tampering => reportsOffline(whileNodeDead())

export const slowWhileNodeDead = (): Tampering => delaysAcknowledgements(whileNodeDead())

/** Gateways acknowledge late while the routing table lists another gateway as down. */
export function slowWhileGatewayDown(): Tampering {
  let isActive = (): boolean => false
  return {
    ...delaysAcknowledgements(() => isActive(), 4_000),
    keeper(keeper) {
      const gateways = () => keeper.view().table?.sets.flatMap(set => set.transfers) ?? []
      isActive = () => gateways().some(({ state }) => state === 'down')
      return keeper
    }
  }
}

/** Gateways drop new connections while any node is dead. */
export function closedWhileNodeDead(): Tampering {
  const isActive = whileNodeDead()
  let close = (_connId: number): void => {}
  return {
    links: links => {
      close = connId => links.close(connId)
      return links
    },
    transfer: receiving((connId, { kind }, pass) =>
      kind === 'CONNECT' && isActive() ? close(connId) : pass()
    )
  }
}

/** The lease of a dead gateway never expires. */
export function endlessLease(): Tampering {
  Leases.prototype.tick = () => 0
  return {}
}

/** Routers answer reads of moving slots late, and every third replica adopts its tables late. */
export function movesSlowly(): Tampering {
  const { onPacket } = Router.prototype
  Router.prototype.onPacket = function (from, received: Packet) {
    if (received.kind !== 'SLOT_READ') return onPacket.call(this, from, received)
    setTimeout(() => onPacket.call(this, from, received), 1_200)
  }
  let isLate = false
  return {
    replica: (replica, { group, replicaId }) => {
      isLate = group !== 'arbiter' && replicaId === 3
      return replica
    },
    keeper: keeper =>
      withMethods(keeper, {
        adopt: encoded => {
          if (!isLate) return keeper.adopt(encoded)
          const copy = Buffer.from(encoded)
          setTimeout(() => keeper.adopt(copy), 2_000)
          return 'same'
        }
      })
  }
}

/** A process lingers for ten seconds after a fatal error. */
export function exitsLate(): Tampering {
  const { exit } = process
  let hasFailed = false
  process.exit = code => {
    hasFailed ||= Boolean(code)
    return (hasFailed ? setTimeout(exit, 10_000, code) : exit(code)) as never
  }
  return {}
}
