import { answer } from '../../src/protocol/packets/packet.ts'
import type { Tampering } from '../../src/verify/sim/mutants/mutant.ts'
import { mutantNamed } from '../../src/verify/sim/mutants/registry.ts'
import { forgetful } from '../../src/verify/sim/mutants/router-messages.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { edits } from './edits.ts'
import { delaysOneUser, leaksMemory, logsPackets, reversesBacklog } from './gateway-defects.ts'
import { wrongPackets } from './wrong-packets.ts'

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

/** Defects that users notice without a fault, and the checks that must detect them. */
const everyday: Readonly<Record<string, readonly string[]>> = {
  'push-to-others': ['recipients'],
  'pushes-ignored': ['delivery', 'service'],
  'push-forgotten': ['delivery'],
  'second-device-late': ['service'],
  'one-user-unheard': ['loss', 'settled'],
  'own-messages-missing': ['loss', 'settled'],
  'long-text-damaged': ['content'],
  'wrong-sender': ['reassigned', 'phantoms'],
  'wrong-time': ['service'],
  'wrong-type': ['content'],
  'missed-messages-capped': ['contiguity', 'loss'],
  'history-empty': ['reads'],
  'history-backwards': ['reads'],
  'history-unlimited': ['service'],
  'history-of-others': ['service'],
  'acks-lost': ['service'],
  'acks-crossed': ['reassigned'],
  'long-text-refused': ['serving'],
  'msgids-jump': ['processes', 'settled', 'NODE_FAILED'],
  'login-slow': ['service'],
  'connections-dropped': ['service'],
  'redirect-astray': ['service'],
  'expiry-unannounced': ['service'],
  'second-token': ['service'],
  'kick-ignored': ['service'],
  'kick-astray': ['service'],
  'block-ignored': ['service'],
  'blocked-as-down': ['service'],
  'unblock-ignored': ['service'],
  'delivered-late': ['service'],
  'lost-notices': ['service'],
  'stays-online': ['service'],
  'shown-offline': ['service'],
  'web-offline': ['service'],
  'typing-in-own-set': ['service'],
  'typing-one-device': ['service'],
  'keys-per-device': ['service'],
  'oldest-first': ['service'],
  'own-devices-unread': ['service'],
  'unread-partly': ['service'],
  'list-gap': ['service'],
  'new-device-empty': ['contiguity', 'loss', 'settled']
}

export const brokenBuilds: readonly BrokenBuild[] = [
  build('all-at-once.yaml', 'early-ack', ['loss', 'reassigned', 'session-log']),
  build('all-at-once.yaml', 'drops-tail', ['loss', 'reassigned', 'session-log']),
  build('all-at-once.yaml', 'sequence-again', ['sequences']),
  build('power-loss', 'unsynced-ack', ['loss', 'reassigned', 'session-log']),
  build('minority-partition', 'commits-alone', ['loss', 'reassigned', 'session-log']),
  build('one-way-partition', 'deaf-leads-on', ['first-ack']),
  build('leader-kill', 'msgid-twice', ['reassigned', 'session-log']),
  build('leader-kill', 'ack-first', ['reassigned', 'loss', 'session-log'], acknowledgesFirst),
  build('no-majority.yaml', 'gives-up', ['errors']),
  build('brief-drain.yaml', 'drain-drops', ['reassigned', 'loss']),
  build('brief-drain.yaml', 'drains-on', ['settled'], drainsOn),
  build('leader-kill', 'channel-skips', ['loss', 'contiguity', 'settled']),
  build(
    'retry-storm',
    'dedup-forgotten',
    ['duplicates', 'reassigned', 'session-log'],
    forgetsWithTime
  ),
  build('retry-storm', 'new-id-on-retry', ['duplicates', 'reassigned']),
  // The batch must contain two messages of one session, as after an outage of some seconds.
  build('brief-set-down.yaml', 'channel-repeats', ['reassigned', 'duplicates', 'loss']),
  build('brief-set-down.yaml', 'reads-from-copy', ['reads']),
  build('brief-set-down.yaml', 'presence-frozen', ['service']),
  build('brief-set-down.yaml', 'outbox-trimmed-early', ['NODE_FAILED', 'loss', 'settled']),
  build('brief-set-down.yaml', 'backlog-reversed', ['sending-order'], reversesBacklog),
  build('transfer-crash', 'cursor-beyond', ['contiguity', 'loss', 'settled']),
  build('lost-pushes.yaml', 'older-gone', ['contiguity', 'loss']),
  // One drill without faults detects all of these.
  ...Object.entries(everyday).map(([name, checks]) => build('everyday.yaml', name, checks)),
  build('everyday.yaml', 'one-user-slow', ['fairness'], delaysOneUser),
  build('everyday.yaml', 'log-flood', ['logs'], logsPackets),
  ...wrongPackets.map(({ name, noticedBy, tamper }) =>
    build('everyday.yaml', name, [noticedBy], tamper)
  ),
  build('busy-users.yaml', 'memory-leak', ['memory'], leaksMemory),
  // Planted by hooks.ts.
  ...edits.map(({ scenario, name, noticedBy }) => build(scenario, name, [noticedBy], () => ({}))),
  build('idle-users.yaml', 'idle-users-cut', ['service']),
  build('many-moves.yaml', 'block-left-behind', ['service']),
  build('many-moves.yaml', 'dedup-left-behind', ['service']),
  build('many-moves.yaml', 'reads-stay-behind', ['service']),
  build('many-moves.yaml', 'index-left-behind', ['loss', 'settled', 'service']),
  build('many-moves.yaml', 'any-epoch-rejects', ['loss', 'settled', 'serving']),
  build('many-moves.yaml', 'epoch-by-set', ['loss', 'settled', 'serving']),
  build('many-moves.yaml', 'takes-unasked', ['ownership', 'reassigned', 'loss', 'settled']),
  build('many-moves.yaml', 'unseals-early', ['ownership', 'reassigned', 'session-log', 'settled'])
]

export function buildNamed(name: string): BrokenBuild {
  return brokenBuilds.find(one => one.name === name)!
}

/**
 * The replicas of different processes must lose the data at the same entries, without
 * communication.
 */
function forgetsWithTime(): Tampering {
  const everyEntries = 5
  return {
    machine: machine => forgetful(machine, index => Math.floor(index / everyEntries))
  }
}

/** A gateway confirms the end of a drain, but continues to send its clients away. */
function drainsOn(): Tampering {
  return {
    transfer: ({ departure }) => {
      departure.undrain = () => true
    }
  }
}

/** Assumes that the next msgid is one more than in the last acknowledgement. */
function acknowledgesFirst(): Tampering {
  const latest = new Map<string, number>()
  return {
    transfer: (role, _process, toClient) => {
      const { onClientPacket } = role
      role.onClientPacket = (connId, received) => {
        if (received.kind === 'SEND') {
          const { clientMsgId, session } = received.payload
          const msgid = (latest.get(session) ?? 0) + 1
          latest.set(session, msgid)
          const ack = { clientMsgId, session, msgid, duplicate: false, atMs: 0 }
          toClient(connId, answer(received, 'ACK', ack))
        }
        onClientPacket.call(role, connId, received)
      }
    }
  }
}
