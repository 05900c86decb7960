import { judgeNames } from '@ringset/verify/check'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { withMethods } from '../mutants/mutant.ts'
import { mutantNamed } from '../mutants/registry.ts'
import {
  delaysAcknowledgements,
  delaysOneUser,
  leaksMemory,
  logsPackets,
  reversesBacklog
} from './gateway-defects.ts'
import { clearsBadges, findsNothing } from './inbox-defects.ts'
import {
  closedWhileNodeDead,
  dropsLookups,
  electionNeedsArbiter,
  endlessLease,
  exitsLate,
  failsLookups,
  movesSlowly,
  offlineWhileNodeDead,
  slowElections,
  slowWhileGatewayDown,
  slowWhileNodeDead,
  tenSecondElections
} from './outage-defects.ts'
import { comparesBlindly, storesStrayRow } from './row-defects.ts'

/** Nodes with an intentional defect, and a drill on real processes that detects it. */
export interface BrokenBuild {
  /** Name of the mutant with the same defect in the simulation, if there is one. */
  readonly name: string
  /** A built-in scenario, or a file in this folder. */
  readonly scenario: string
  /** Checks of the report that must detect it. NODE_FAILED: the nodes detect it and stop. */
  readonly noticedBy: readonly string[]
  /** Additional checks, each of which must fail too. */
  readonly alsoFails?: readonly string[]
  /** Called once per process. */
  tamper(): Tampering
}

/** Uses the mutant of the simulation. It must not need the simulated world. */
function asSimulated(name: string): () => Tampering {
  const noWorld = new Proxy({} as World, {
    get: (_, part) => {
      throw new Error(`${name} needs the ${String(part)} of a simulated world`)
    }
  })
  return () => mutantNamed(name).tamper(noWorld)
}

function build(
  scenario: string,
  name: string,
  noticedBy: readonly string[],
  tamper = asSimulated(name)
): BrokenBuild {
  return { name, scenario, noticedBy, tamper }
}

/** One build for each claim of a drill, and for each kind of fault that can lose a message. */
export const brokenBuilds: readonly BrokenBuild[] = [
  // Its witness fences a set that has lost entries, so often no read can show the loss.
  build('all-at-once.yaml', 'early-ack', ['loss', 'reassigned', 'session-log', 'durability']),
  build('all-at-once.yaml', 'sequence-again', ['sequences']),
  build('power-loss', 'unsynced-ack', ['loss', 'reassigned', 'session-log', 'durability']),
  // The replicas detect the fork and halt, which may happen before any user sees a wrong result.
  build('minority-partition', 'commits-alone', ['loss', 'reassigned', 'session-log', 'liveness']),
  build('one-way-partition', 'deaf-leads-on', ['first-ack']),
  build('leader-kill', 'channel-skips', ['loss', 'contiguity', 'settled']),
  build('leader-kill', 'slow-elections', ['first-ack'], slowElections),
  build('arbiter-down', 'election-needs-arbiter', ['liveness'], electionNeedsArbiter),
  build('leader-kill', 'offline-while-node-dead', ['presence'], offlineWhileNodeDead),
  build('leader-kill', 'lookups-dropped', ['resumed'], dropsLookups),
  build('leader-kill', 'lookups-fail', ['liveness'], failsLookups),
  {
    ...build('gateway-loss.yaml', 'slow-while-node-dead', ['isolation'], slowWhileNodeDead),
    alsoFails: ['untouched', 'during', 'first-ack-median']
  },
  {
    ...build('gateway-loss.yaml', 'closed-while-node-dead', ['users-back'], closedWhileNodeDead),
    alsoFails: ['attempts']
  },
  build('transfer-crash', 'endless-lease', ['wrong-online'], endlessLease),
  build('gateway-alone.yaml', 'slow-while-others-return', ['connected'], slowWhileGatewayDown),
  { ...build('few-moves.yaml', 'slow-moves', ['sealed'], movesSlowly), alsoFails: ['converged'] },
  build('brief-zone-drain.yaml', 'slow-in-drain', ['drained'], delaysAcknowledgements),
  build('disk-error', 'exits-late', ['fail-stop'], exitsLate),
  build('one-damaged-row.yaml', 'blind-comparison', ['repair'], comparesBlindly),
  build('busy-groups.yaml', 'removed-member-reads-on', ['groups']),
  build('hand-over.yaml', 'keeps-leadership', ['operations'], keepsLeadership),
  build('near-sites.yaml', 'restless-leaders', ['homes'], restlessLeaders),
  build('retry-storm', 'new-id-on-retry', ['duplicates', 'reassigned']),
  build('no-majority.yaml', 'gives-up', ['errors']),
  build('brief-drain.yaml', 'drains-on', ['settled'], drainsOn),
  build('brief-set-down.yaml', 'reads-from-copy', ['reads']),
  build('brief-set-down.yaml', 'backlog-reversed', ['sending-order'], reversesBacklog),
  build('many-moves.yaml', 'takes-unasked', ['ownership', 'reassigned', 'loss', 'settled']),
  { ...build('few-moves.yaml', 'keys-left-behind', ['moved-data']), alsoFails: ['retries'] },
  build('few-moves.yaml', 'ban-left-behind', ['moved-data']),
  build('busy-users.yaml', 'memory-leak', ['memory'], leaksMemory),
  build('everyday.yaml', 'acks-crossed', ['reassigned']),
  build('everyday.yaml', 'wrong-sender', ['phantoms', 'reassigned']),
  build('everyday.yaml', 'long-text-damaged', ['content']),
  build('everyday.yaml', 'push-to-others', ['recipients']),
  build('everyday.yaml', 'missed-messages-capped', ['contiguity', 'loss']),
  build('everyday.yaml', 'push-forgotten', ['delivery']),
  build('everyday.yaml', 'acked-late', ['acknowledgement'], delaysAcknowledgements),
  build('everyday.yaml', 'long-text-refused', ['serving']),
  build('everyday.yaml', 'kick-ignored', ['service']),
  build('everyday.yaml', 'search-finds-nothing', ['search'], findsNothing),
  build('everyday.yaml', 'badges-cleared', ['unread'], clearsBadges),
  build('everyday.yaml', 'stray-row', ['replicas'], storesStrayRow),
  build('everyday.yaml', 'one-user-slow', ['fairness'], delaysOneUser),
  build('everyday.yaml', 'log-flood', ['logs'], logsPackets)
]

/** The defect that test/long/failover-time.test.ts must detect. It needs no drill. */
export const slowFailover = { name: 'slow-failover', tamper: tenSecondElections }

export function buildNamed(name: string): Pick<BrokenBuild, 'tamper'> {
  return [...brokenBuilds, slowFailover].find(build => build.name === name)!
}

/**
 * Whether a drill detects the build by a wrong result, which it reports on a machine of any speed.
 * A missed deadline, in contrast, is inconclusive on a busy machine, where healthy nodes miss it
 * too. `settled` has no deadline: it waits as long as there is progress.
 */
export function breaksSafety({ noticedBy, alsoFails = [] }: BrokenBuild): boolean {
  const ofDrill = [
    'sending-order',
    'durability',
    'retries',
    'moved-data',
    'search',
    'unread',
    'replicas'
  ]
  const safetyChecks: readonly string[] = [...judgeNames, ...ofDrill]
  const checks = [...noticedBy, ...alsoFails].filter(check => check !== 'settled')
  return checks.length > 0 && checks.every(check => safetyChecks.includes(check))
}

/** A gateway confirms the end of a drain, but continues to send its clients away. */
function drainsOn(): Tampering {
  return {
    transfer: ({ departure }) => {
      departure.undrain = () => true
    }
  }
}

/** A leader accepts a request to transfer leadership, and does nothing. */
function keepsLeadership(): Tampering {
  return { replica: replica => withMethods(replica, { handOverLeadership: () => undefined }) }
}

/** Arbiter leaders transfer leadership for no reason. */
function restlessLeaders(): Tampering {
  return {
    replica: (replica, { group }) => {
      if (group === 'arbiter') setInterval(() => replica.handOverLeadership(), 5_000).unref()
      return replica
    }
  }
}
