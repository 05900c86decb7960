import { counted } from '@ringset/base'
import type { SinkView } from '../interface/views/service-views.ts'
import { type Check, type CheckBody, type Facts, ofCluster, topic } from './check.ts'
import type { Remedy } from './remedy.ts'
import { presentCreations, takeOver } from './security-checks.ts'

/**
 * How long a refill's cause is reported, since the refill itself may finish before anyone notices.
 */
const reportsRefillMs = 3_600_000

/**
 * A warning about a sink. Only a cluster in production calls its sinks.
 * @param remedyFor returns the usual remedy for the sink with this id.
 * @param judge returns the text to show after the sink's name, or false if all is well.
 * @param specific returns a remedy that fits the sink's state better than the usual one, if any.
 */
const perSink = (
  remedyFor: (id: string) => Remedy,
  judge: (sink: SinkView) => string | false,
  specific?: (sink: SinkView, facts: Facts) => Remedy | undefined
): CheckBody => ({
  severity: 'warning',
  alertMinutes: 5,
  remedy: remedyFor('SINK'),
  find: facts =>
    facts.status.sinks.flatMap(sink => {
      const words = facts.status.mode === 'production' && judge(sink)
      if (!words) return []
      const remedy = specific?.(sink, facts) ?? remedyFor(sink.id)
      return { subject: sink.id, text: `sink ${sink.id} ${words}`, remedy }
    })
})

const fixReceiver = (id: string): string =>
  `fix the receiver, and check it with \`ringset app events test ${id}\``

const speedUp =
  "if the receiver is slow, raise the sink's `concurrency`. If `ringset app events attempts` shows no attempts, start a node with a logic for each set, and give all nodes the same `events.sinks`"

/** A sink whose creator has left is suspended. It counts as paused, but cannot be resumed. */
function ifSuspended({ id }: SinkView, facts: Facts): Remedy | undefined {
  const creation = presentCreations(facts).find(
    ({ kind, name, state }) => kind === 'sink' && name === id && state === 'suspended'
  )
  return creation && ['its creator has left: ', takeOver(creation)].flat()
}

const backlog = ({ waiting, lagMs }: SinkView): string =>
  `waiting: ${counted(waiting, 'event')}, for ${Math.round(lagMs / 1_000)} s`

const sinks = topic('sinks', {
  SinkPaused: perSink(
    id => [
      {
        words: `run \`ringset app events resume ${id}\``,
        label: `Resume ${id}`,
        action: { do: 'pause-sink', name: id, on: false }
      }
    ],
    sink => sink.state === 'paused' && `is paused; ${backlog(sink)}`,
    ifSuspended
  ),
  // One check for both states, so that a receiver that alternates between them raises the alert.
  SinkBehind: perSink(
    id => `if the sink fails, ${fixReceiver(id)}; ${speedUp}`,
    sink =>
      sink.state === 'failing'
        ? `fails: ${sink.error}; ${backlog(sink)}`
        : sink.state === 'behind' && `is behind; ${backlog(sink)}`,
    ({ id, state }) => (state === 'failing' ? fixReceiver(id) : speedUp)
  ),
  SinkMisconfigured: perSink(
    fixReceiver,
    ({ state, warning }) =>
      state !== 'failing' && state !== 'paused' && warning && `has failed its check: ${warning}`
  ),
  SinkRefusesEvents: perSink(
    id =>
      `see \`ringset app events refused ${id}\`, fix the receiver, and run \`ringset app events resend ${id}\``,
    ({ setAside }) => setAside > 0 && `has refused ${counted(setAside, 'event')}`
  ),
  SinkMissedEvents: perSink(
    id =>
      `recover what you can from the message history; \`ringset app events replay ${id}\` clears this warning`,
    ({ missed }) =>
      missed > 0 &&
      `has missed ${counted(missed, 'event')}: they were older than events.backlogMs, or their messages were deleted`
  )
})

const archive = topic('archive', {
  ArchiveRemoved: {
    severity: 'warning',
    alertMinutes: 5,
    remedy: 'restore its sink, or remove the archive as described in docs/operate/archive.md',
    find: ({ status: { archive } }) =>
      ofCluster(
        archive?.isRemoved &&
          'the archive is missing from the configuration: its messages cannot be read, and none expire'
      )
  },
  ArchiveDown: {
    severity: 'warning',
    alertMinutes: 5,
    remedy:
      "check the sink's address, and then the database; `ringset backup archive status` suggests a fix",
    find: ({ status: { archive } }) =>
      ofCluster(archive?.error && `the archive cannot be used: ${archive.error}`)
  },
  ArchiveRefilled: {
    severity: 'warning',
    alertMinutes: 0,
    remedy:
      'run `ringset backup archive status`. This is expected after taking the archive back from another cluster; otherwise find the cause',
    find: ({ status }) => {
      const { refilling = 0, behindAtMs = 0 } = status.archive ?? {}
      if (!behindAtMs || (refilling === 0 && Date.now() - behindAtMs >= reportsRefillMs)) return []
      const left = refilling > 0 && `${counted(refilling, 'slot')} left to refill`
      const at = new Date(behindAtMs).toISOString()
      return ofCluster(
        `the archive had lost rows at ${at}; ${left || 'it has been refilled from the routers'}`
      )
    }
  },
  ArchiveLostRows: {
    severity: 'critical',
    alertMinutes: 0,
    remedy:
      "check the sink's address. `ringset backup archive status` lists the messages, and `ringset backup archive refill BACKUP` restores them",
    find: ({ status: { archive } }) =>
      ofCluster(
        archive?.missing &&
          `the archive is missing ${counted(archive.missing, 'message')} that the routers no longer have, so expiry has stopped`
      )
  }
})

/** Checks that the archive and the other sinks receive all events. */
export const sinkChecks: Check[] = [archive, sinks].flat()
