import { counted } from '@ringset/core/base/counted.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import { clusterStatus } from '@ringset/server/services/control/cluster-status.ts'
import type { SinkView } from '@ringset/server/services/control/service-views.ts'
import { archiveChecks } from './archive-checks.ts'
import { type Finding, orOk, warn } from './finding.ts'

const check = 'sinks'

/** A sink that fails is a warning, and a lost message a failure. No finding without sinks. */
export function sinkChecks(sample: ClusterSample): Finding[] {
  const status = clusterStatus(sample)
  const { sinks, mode } = status
  const ofArchive = archiveChecks(status)
  if (sinks.length === 0 || mode !== 'production') return ofArchive
  return orOk(
    [...ofArchive, ...sinks.flatMap(findingsOf)],
    check,
    `${counted(sinks.length, 'sink')} up to date`
  )
}

function findingsOf(sink: SinkView): Finding[] {
  const { id, state, waiting, lagMs, missed, setAside, error, warning } = sink
  const backlog = `waiting: ${counted(waiting, 'event')}, for ${Math.round(lagMs / 1_000)} s`
  const found: Finding[] = []
  if (state === 'paused') {
    const remedy = `run \`ringset events resume ${id}\``
    found.push(warn(check, `sink ${id} is paused; ${backlog}`, remedy))
  } else if (state === 'failing') {
    const remedy = `repair the receiver, and check it with \`ringset events test ${id}\``
    found.push(warn(check, `sink ${id} fails: ${error}; ${backlog}`, remedy))
  } else if (state === 'behind') {
    const remedy =
      'see `ringset events attempts`. For a slow receiver raise `concurrency` of the sink. Without attempts, start a node with a logic of each set, and give all nodes the same `events.sinks`'
    found.push(warn(check, `sink ${id} is behind; ${backlog}`, remedy))
  }
  if (warning !== '' && state !== 'failing' && state !== 'paused') {
    const remedy = `correct the receiver, and check it with \`ringset events test ${id}\``
    found.push(warn(check, `the receiver of sink ${id} has failed its check: ${warning}`, remedy))
  }
  if (setAside > 0) {
    const remedy = `see \`ringset events refused ${id}\`, correct the receiver, and run \`ringset events resend ${id}\``
    found.push(warn(check, `sink ${id} has refused ${counted(setAside, 'event')}`, remedy))
  }
  if (missed > 0) {
    const text = `sink ${id} has missed ${counted(missed, 'event')}: older than events.backlogMs, or of deleted messages`
    const remedy = `recover what the history still has; \`ringset events replay ${id}\` clears this warning`
    found.push(warn(check, text, remedy))
  }
  return found
}
