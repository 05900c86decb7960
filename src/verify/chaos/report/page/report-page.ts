import { counted, grouped } from '@ringset/base'
import { ledgerCells, ledgerColumns } from '#traffic/ledger.ts'
import { useText } from '../../observe/cpu-usage.ts'
import { isFailure } from '../checks/verdicts.ts'
import { impactCells, impactColumns } from '../impact.ts'
import type { Percentiles } from '../recovery.ts'
import type { ChaosReport } from '../report.ts'
import { adviceText, faultText, headline, longestWaitText, verdictText } from '../report-words.ts'
import { pathCells, pathColumns } from '../sites.ts'
import { timeline } from './report-chart.ts'
import { type Content, duration, html, type Markup, table } from './report-html.ts'
import { pageStyle } from './report-style.ts'
import { sequenceDiagram } from './sequence-diagram.ts'

const known = (ms: number | null): string => (ms === null ? 'never' : duration(ms))

/** Renders a self-contained HTML report, with the verdict first and then the details. */
export function reportPage(report: ChaosReport): string {
  const { scenario, about, claims, verdict, program } = report
  return html`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<title>${scenario}: ${verdict}</title><style>${pageStyle}</style></head><body>
<h1>${scenario}</h1>
<section class="${verdict}"><h2>${verdict}</h2><p>${headline(report)}</p></section>
<div class="wide">${timeline(report)}</div>
<p>Shaded periods are planned faults.${report.deaths.length > 0 ? ' A red line marks when a process was found dead.' : ''} The bars show the leader of each group; amber means that it was electing one, and red that it had no majority, so it could not store anything.</p>
<h2>Result</h2>
<p>${about}</p><p>${verdictText(report)}</p><p>${longestWaitText(report) ?? ''}</p><p>${adviceText(report)}</p>
<h2>Claims</h2>
<ul>${claims.map(({ text, result, evidence }) => html`<li>${result}: ${text}<p>${evidence}</p></li>`)}</ul>
${report.notTested.map(text => html`<p>Not tested: ${text}</p>`)}
<h2>Checks</h2>
${checksTable(report)}
<h2>Ledger</h2>
<p>All operations of the drill. An operation has failed if it certainly did not do what was asked. Otherwise, the outcome of an error is unknown.</p>
${table(ledgerColumns, report.ledger.map(ledgerCells))}
<h2>Statistics</h2>
${factList(report)}
<p>These statistics and the timeline describe the load-generating users. The check <code>service</code> exercises the messaging features afterwards, with other users and messages.</p>
${impactTable(report)}
${pathTable(report)}
<h2>Slowest messages</h2>
<p>The path of each message from sender to receiver, with the leaders of the sets on it. One message represents all that waited for the same sets at the same time. Both times count from the moment of sending; the longest wait above counts a delivery from the acknowledgement.</p>
${worstTable(report)}
<h2>Recovery</h2>
<p>Users are divided into sets of servers. Time from a planned fault until a set that it affected works again, for all faults of a kind. Single users may wait longer, for example while their gateway does not respond.</p>
${recoveryTable(report)}
<h2>Faults</h2>
<p>A fault lasts until its nodes run and its links work again.</p>
${faultTable(report)}
${operationTable(report)}
${journeyList(report)}
<footer>Created by ringset ${program.ringset} with Node ${program.node}. The load began at ${program.startedAt}. report.json contains all the data on this page. <code>ringset chaos check history.jsonl</code> checks the history again.</footer>
</body></html>
`.text
}

function factList(report: ChaosReport): Markup {
  const { seed, durationSeconds, messages, historyLines, processors } = report
  const { acked, sent, delivered, lost, duplicated, misdirected, ack, delivery, errors } = messages
  const failed = Object.entries(errors).map(([code, times]) => `${code} ${counted(times, 'time')}`)
  const isComplete = report.checks.some(({ name, ok }) => name === 'loss' && ok !== 'unknown')
  const facts: readonly (readonly [string, string])[] = [
    ['safety', report.safety],
    ['time', report.time],
    ['seed', `${seed}`],
    ['users', `${report.conditions.users}`],
    ['duration', `${durationSeconds.toFixed(0)} s`],
    ['messages per second', `${report.conditions.rate}`],
    ['acknowledged', `${grouped(acked)} of ${grouped(sent)}`],
    ['delivered', grouped(delivered)],
    ['lost', `${grouped(lost)}${isComplete ? '' : ' found; not all data could be checked'}`],
    ['duplicated', grouped(duplicated)],
    ['shown to wrong users', grouped(misdirected)],
    ['time to acknowledgement', halfAndMost(ack)],
    ['time to delivery at the first device', halfAndMost(delivery)],
    ['acknowledgement to delivery, except near planned faults', halfAndMost(messages.live)],
    ['slots sealed for', halfAndMost(report.sealedMs)],
    ['reconnected to a gateway after', halfAndMost(report.usersBackMs)],
    ['lookups returned a dead gateway for', halfAndMost(report.wrongOnlineMs)],
    ['errors of messages and back ends', failed.join(', ') || 'none'],
    ['CPUs', processors === null ? 'unknown' : useText(processors)],
    ['history checked', `${grouped(historyLines)} lines`]
  ]
  return html`<dl>${facts.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`
}

function halfAndMost({ count, p50Ms, p99Ms }: Percentiles): string {
  return count === 0 ? 'not measured' : `p50 ${duration(p50Ms)}, p99 ${duration(p99Ms)}`
}

/** Failed checks come first, then undecided ones. */
function checksTable(report: ChaosReport): Markup {
  const rank = { false: 0, unknown: 1, true: 2 }
  const sorted = report.checks.toSorted((a, b) => rank[`${a.ok}`] - rank[`${b.ok}`])
  const rows = sorted.map((check): Content[] => {
    const { name, ok, detail, examples } = check
    const failed = isFailure(check, report) ? 'fail' : 'too slow'
    const mark = ok === true ? 'pass' : ok === false ? failed : 'unknown'
    return [
      html`<b class="${mark}">${mark}</b>`,
      name,
      [detail, examples.map(text => html`<p>${text}${linkTo(text, report)}</p>`)]
    ]
  })
  return table(['result', 'check', 'observed'], rows)
}

/** A link to the message mentioned in a text, or an empty string if that message was not traced. */
function linkTo(text: string, { journeys }: ChaosReport): Markup | string {
  const i = journeys.findIndex(journey => journey.of === text)
  return i < 0 ? '' : html` <a href="#message-${i + 1}">Follow this message</a>`
}

function journeyList({ journeys }: ChaosReport): Markup | string {
  if (journeys.length === 0) return ''
  const diagrams = journeys.map((journey, i) => {
    const { summary, omitted } = journey
    const rest = omitted === 0 ? '' : html`<p>Not shown: ${counted(omitted, 'further step')}.</p>`
    return html`<h3 id="message-${i + 1}">${summary}</h3><div class="wide">${sequenceDiagram(journey)}</div>${rest}\n`
  })
  return html`<h2>Single messages</h2>
<p>An arrow is a packet at the time of its arrival, and a green one reports a commit. Dots are events at clients. Amber rows are faults, and grey rows are log lines. <code>ringset chaos follow FOLDER MESSAGE</code> shows any other message.</p>
${diagrams}`
}

function worstTable(report: ChaosReport): Markup {
  const { worst, faults } = report
  const rows = worst.map(({ number, session, due, ackMs, deliveryMs, path, faults: during }) => [
    `${due.toFixed(1)} s`,
    known(ackMs),
    known(deliveryMs),
    html`${path.join(' → ')}<p>message ${number} of ${session}${linkTo(`${number}`, report)}</p>`,
    during.map(i => html`<p>${i + 1}: ${faultText(faults[i]!)}</p>`)
  ])
  return table(
    ['due at', 'acknowledged after', 'delivered after', 'path', 'concurrent faults'],
    rows
  )
}

function recoveryTable({ recoveryMs }: ChaosReport): Markup {
  const rows = Object.entries(recoveryMs).map(([action, times]) => [
    action,
    ...[times.detected, times.elected, times.converged].map(halfAndMost),
    ...[times.firstAck, times.firstDelivery, times.fullRate].map(halfAndMost)
  ])
  const until = ['failure detected', 'new leader', 'other replicas follow']
  return table(['fault', ...until, 'first acknowledgement', 'first delivery', '95 % rate'], rows)
}

function faultTable({ faults, recoveries }: ChaosReport): Markup {
  const rows = faults.map((fault, i) => {
    const own = recoveries.filter(recovery => recovery.fault === i)
    const { target, from, to } = fault
    return [
      i + 1,
      `${from.toFixed(1)} to ${to.toFixed(1)} s`,
      html`${faultText(fault)}<p>${target}</p>`,
      own.map(({ set, electedMs, firstAckMs }) => {
        if (!fault.inForce) return html`<p>${set}: the fault never took effect</p>`
        const elected = electedMs === null ? '' : `new leader ${duration(electedMs)}, `
        return html`<p>${set}: ${elected}first acknowledgement ${known(firstAckMs)}</p>`
      })
    ]
  })
  return table(['no.', 'time', 'fault', 'time to recover, by set'], rows)
}

function operationTable({ operations }: ChaosReport): Markup | string {
  if (operations.length === 0) return ''
  const rows = operations.map(({ action, text, ok, isUnfinished }) => [
    ok ? 'done' : isUnfinished ? 'unfinished' : 'refused',
    action,
    text
  ])
  return html`<h2>Operations</h2>${table(['result', 'operation', 'details'], rows)}`
}

function pathTable({ paths, roundTripMs }: ChaosReport): Markup | string {
  if (paths.length === 0) return ''
  const rows = paths.map(row => pathCells(row, roundTripMs))
  return html`<h2>Paths of messages</h2>
<p>Medians before the first fault. A conversation between users of two sets has its home in one of them.</p>
${table(pathColumns, rows)}`
}

function impactTable({ impact }: ChaosReport): Markup | string {
  if (impact.length === 0) return ''
  return html`<h2>Effect on users</h2>
<p>Operations that began during a fault. They count as affected if one of their users, or their conversation, belongs to a set with a fault. Sign-ins and files also need an entry point.</p>
${table(impactColumns, impact.map(impactCells))}`
}
