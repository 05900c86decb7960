import type { Tampering } from '../../src/verify/sim/tampering.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { mutantNamed } from '../mutants/registry.ts'
import {
  delaysAcknowledgements,
  delaysOneUser,
  leaksMemory,
  logsPackets,
  reversesBacklog
} from './gateway-defects.ts'

/** Nodes with an intentional defect, and a drill on real processes that detects it. */
export interface BrokenBuild {
  /** Name of the mutant with the same defect in the simulation, if there is one. */
  readonly name: string
  /** A built-in scenario, or a file in this folder. */
  readonly scenario: string
  /** Checks of the report that must detect it. NODE_FAILED: the nodes detect it and stop. */
  readonly noticedBy: readonly string[]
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

/** One build for each check of a drill, and for each kind of fault that can lose a message. */
export const brokenBuilds: readonly BrokenBuild[] = [
  build('all-at-once.yaml', 'early-ack', ['loss', 'reassigned', 'session-log']),
  build('all-at-once.yaml', 'sequence-again', ['sequences']),
  build('power-loss', 'unsynced-ack', ['loss', 'reassigned', 'session-log']),
  build('minority-partition', 'commits-alone', ['loss', 'reassigned', 'session-log']),
  build('one-way-partition', 'deaf-leads-on', ['first-ack']),
  build('leader-kill', 'channel-skips', ['loss', 'contiguity', 'settled']),
  build('retry-storm', 'new-id-on-retry', ['duplicates', 'reassigned']),
  build('no-majority.yaml', 'gives-up', ['errors']),
  build('brief-drain.yaml', 'drains-on', ['settled'], drainsOn),
  build('brief-set-down.yaml', 'reads-from-copy', ['reads']),
  build('brief-set-down.yaml', 'backlog-reversed', ['sending-order'], reversesBacklog),
  build('many-moves.yaml', 'takes-unasked', ['ownership', 'reassigned', 'loss', 'settled']),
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
  build('everyday.yaml', 'one-user-slow', ['fairness'], delaysOneUser),
  build('everyday.yaml', 'log-flood', ['logs'], logsPackets)
]

export function buildNamed(name: string): BrokenBuild {
  return brokenBuilds.find(build => build.name === name)!
}

/** A gateway confirms the end of a drain, but continues to send its clients away. */
function drainsOn(): Tampering {
  return {
    transfer: ({ departure }) => {
      departure.undrain = () => true
    }
  }
}
