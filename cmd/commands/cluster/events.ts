import { counted, RingsetError, shellWord } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { eventTypes, matchesType } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import {
  type ClusterOptions,
  sampleOf,
  startTimeMs,
  wholeNumber,
  withCluster,
  withControl,
  withExample,
  wordList
} from '@ringset/operations/cli'
import { SettingsOperator } from '@ringset/operations/operators'
import {
  clean,
  destructive,
  note,
  print,
  printJson,
  printJsonLine,
  StopSignals,
  tableLines
} from '@ringset/operations/terminal'
import type { PublicEvent } from '@ringset/services/foundation'
import { type Command, InvalidArgumentError } from 'commander'
import { sinkLines } from '../../output/status-lines.ts'

interface ListOptions extends ClusterOptions {
  readonly from?: number
  readonly follow?: boolean
  readonly type?: readonly string[]
  readonly count?: number
}

type Start = { readonly fromMs: number; readonly eventId: string }

const followMs = 200
const times = 'oldest, now, an age such as 15m, or a time such as 2026-03-01T12:00Z'
/** `--follow` continues after these transient errors, which elections and restarts cause. */
const passingErrors = /^(TIMEOUT|UNREACHABLE|NO_LEADER|NOT_LEADER|SET_UNAVAILABLE|CANCELLED)$/

/**
 * @command app events: print the event journal, or manage its sinks
 * @order 30
 * @json app events list: one event per line
 * @json app events sinks: `{sinks: [{id, state, waiting, lagMs, missed, setAside, warning, error,
 * exporters}]}`
 * @json app events test: `{results: [{node, ok, answer}]}`
 * @json app events attempts: `{attempts: [{sink, set, node, atMs, durationMs, events, error}]}`
 * @json app events pause, app events resume: `{sink, paused, pending}`
 * @json app events replay: `{sink, slots}`
 * @json app events refused: `{sink, count, events: [{id, atMs, subject, reason, resending}]}`
 * @json app events resend, app events discard: `{sink, count}`
 */
export function configureEvents(command: Command): void {
  withExample(command, 'ringset app events list --from oldest --json', 'ringset app events sinks')
  const sub = (usage: string, summary: string): Command =>
    command.command(usage).description(summary)
  const list = sub('list', 'print the journal, one event per line')
    .option('--from <time>', `${times} (default: oldest)`, timeMsOf)
    .option('--follow', 'keep printing new events until Ctrl-C')
    .option('--type <types>', 'only these types, such as message.*,group.changed', typesOf)
    .option('--count <n>', 'stop after this number of events', wholeNumber(1, 1e12))
  const examples = [
    'ringset app events list --from oldest --json',
    'ringset app events list --follow'
  ]
  withCluster(list, ...examples).action(listEvents)
  const sinks = sub('sinks', 'show the state and the lag of each sink')
  withCluster(sinks, 'ringset app events sinks').action(showSinks)
  const test = sub('test <sink>', 'check the receiver from each node that can export')
  withCluster(test, 'ringset app events test crm').action(testSink)
  const attempts = sub('attempts [sink]', 'list recent deliveries and their results')
  attempts.option('--failed', 'only the failed ones')
  withCluster(attempts, 'ringset app events attempts crm --failed').action(listAttempts)
  const pause = sub('pause <sink>', 'pause delivery to a sink; its events are kept')
  withCluster(pause, 'ringset app events pause crm').action((sink, options) =>
    setPaused(sink, true, options)
  )
  const resume = sub('resume <sink>', 'resume delivery to a paused sink')
  withCluster(resume, 'ringset app events resume crm').action((sink, options) =>
    setPaused(sink, false, options)
  )
  const replay = sub('replay <sink>', 'deliver events again, or skip them')
  replay.requiredOption('--from <start>', `${times}; or the id of an event, for its slot`, startOf)
  withCluster(replay, 'ringset app events replay crm --from 2h').action(replayEvents)
  const refused = sub(
    'refused <sink>',
    'list the events that were dead-lettered after the sink rejected them'
  )
  withCluster(refused, 'ringset app events refused crm').action(listRefused)
  const resend = sub(
    'resend <sink> [ids...]',
    'resend dead-lettered events; all of them if no ids are given'
  )
  withCluster(resend, 'ringset app events resend crm').action((sink, ids, options) =>
    resolveRefused({ sink, ids, discard: false }, options)
  )
  const discard = sub(
    'discard <sink> <ids...>',
    'delete dead-lettered events without delivering them'
  )
  destructive(discard, (sink, ...ids) => `The sink ${sink} will never get ${ids.join(', ')}.`)
  withCluster(discard, 'ringset app events discard crm 627-2').action((sink, ids, options) =>
    resolveRefused({ sink, ids, discard: true }, options)
  )
}

function timeMsOf(text: string): number {
  return text === 'oldest' ? 0 : startTimeMs(text)
}

function startOf(text: string): Start {
  if (/^\d+-\d+(?:-[0-9a-f]{12})?(?:-u[0-9a-f]{16})?$/.test(text))
    return { fromMs: 0, eventId: text }
  return { fromMs: timeMsOf(text), eventId: '' }
}

function typesOf(text: string): string[] {
  const patterns = wordList(text)
  if (patterns.every(pattern => eventTypes.some(type => matchesType(pattern, type))))
    return patterns
  throw new InvalidArgumentError(`Valid types are ${eventTypes.join(', ')}.`)
}

async function listEvents(options: ListOptions): Promise<void> {
  const { from: fromMs = 0, follow, type: types, json } = options
  using signals = new StopSignals()
  let left = options.count ?? Number.POSITIVE_INFINITY
  let positions: readonly number[] = []
  let hasBegun = false
  const readPage = async (control: ClusterControl): Promise<boolean> => {
    const page = await control.any(({ calls }) => calls.listEvents({ fromMs, positions }))
    positions = page.positions
    hasBegun = true
    for (const text of page.events) {
      const event: PublicEvent = JSON.parse(text)
      if (types?.some(pattern => matchesType(pattern, event.type)) === false) continue
      if (json) printJsonLine(event)
      else print(eventLine(event))
      if (--left === 0) break
    }
    if (page.events.length === 0 && (page.more || follow)) await pause(followMs)
    return page.more
  }
  const retry = (error: unknown): Promise<boolean> => {
    const passes = error instanceof RingsetError && passingErrors.test(error.code)
    if (!follow || !hasBegun || !passes) throw error
    note(`${error.message}; trying again`)
    return pause(5 * followMs).then(() => true)
  }
  await withControl(options, async control => {
    for (let more = true; (more || follow) && left > 0 && !signals.stop.aborted;) {
      more = await readPage(control).catch(retry)
    }
  })
}

function eventLine({ id, type, timestamp, data }: PublicEvent): string {
  const { conversation, msgid, from, uid, text, action, emoji, reason, missed } = data
  const place = conversation && `${conversation} #${msgid}`
  const parts = [
    timestamp,
    id,
    type,
    place,
    from ?? uid,
    text ?? action ?? emoji ?? reason ?? missed
  ]
  return clean(parts.filter(part => part !== undefined && part !== '').join('  '))
}

async function showSinks(options: ClusterOptions): Promise<void> {
  const { sinks } = clusterStatus(await withControl(options, sampleOf))
  if (options.json) return printJson({ sinks })
  if (sinks.length === 0) return print('no sinks: see `events.sinks` in the configuration')
  for (const line of sinkLines(sinks)) print(line)
}

/** The nodes that are responding and can export. Throws SINK_UNKNOWN. */
async function exportingNodes(control: ClusterControl, sink: string | undefined) {
  const sample = await sampleOf(control)
  if (sink !== undefined && !clusterStatus(sample).sinks.some(({ id }) => id === sink)) {
    throw new RingsetError('SINK_UNKNOWN', `there is no sink ${sink}`)
  }
  return sample.nodes.filter(({ status }) => status?.logics.length).map(({ id }) => id)
}

async function testSink(sink: string, options: ClusterOptions): Promise<void> {
  const results = await withControl(options, async control => {
    const tested = (await exportingNodes(control, sink)).map(node =>
      control
        .node(node)
        .calls.testSink({ sink })
        .then(
          ({ answer }) => ({ node, ok: true, answer }),
          (error: Error) => ({ node, ok: false, answer: error.message })
        )
    )
    return Promise.all(tested)
  })
  const rows = results.map(({ node, ok, answer }) => [node, ok ? 'ok' : 'failed', clean(answer)])
  if (options.json) printJson({ results })
  else for (const line of tableLines(['node', 'result', 'answer'], rows)) print(line)
  if (results.length === 0 || results.some(({ ok }) => !ok)) throw new RingsetError('SINK_FAILED')
}

async function listAttempts(
  sink: string | undefined,
  options: ClusterOptions & { readonly failed?: boolean }
): Promise<void> {
  const all = await withControl(options, async control => {
    const lists = (await exportingNodes(control, sink)).map(async node => {
      const { attempts } = await control.node(node).calls.listAttempts({})
      return attempts.map(attempt => ({ ...attempt, node }))
    })
    return (await Promise.all(lists)).flat()
  })
  const attempts = all
    .filter(one => one.sink === (sink ?? one.sink) && (one.error !== '' || !options.failed))
    .sort((a, b) => a.atMs - b.atMs)
  if (options.json) return printJson({ attempts })
  if (attempts.length === 0) return print('no such attempts since the nodes started')
  const rows = attempts.map(({ atMs, sink, set, node, events, durationMs, error }) => {
    return [secondText(atMs), sink, set, node, events, durationMs, clean(error) || 'ok']
  })
  const head = ['time', 'sink', 'set', 'node', 'events', 'ms', 'result']
  for (const line of tableLines(head, rows)) print(line)
}

async function setPaused(sink: string, paused: boolean, options: ClusterOptions): Promise<void> {
  const { pending } = await withControl(options, async control => {
    const operator = new SettingsOperator(control)
    const { settings } = await operator.get()
    const before = settings.find(({ name }) => name === 'events.paused')!.value as string[]
    if (!before.includes(sink)) await exportingNodes(control, sink)
    const after = [...before.filter(id => id !== sink), ...(paused ? [sink] : [])]
    return operator.set({ 'events.paused': after }, `${paused ? 'pause' : 'resume'} sink ${sink}`)
  })
  if (options.json) return printJson({ sink, paused, pending })
  print(`sink ${sink} ${paused ? 'is paused' : 'continues'}`)
  if (pending.length > 0) note(`not confirmed by ${pending.join(', ')}`)
}

async function replayEvents(
  sink: string,
  options: ClusterOptions & { readonly from: Start }
): Promise<void> {
  const { slots } = await withControl(options, control =>
    control.any(({ calls }) => calls.replayEvents({ sink, ...options.from }))
  )
  if (options.json) printJson({ sink, slots })
  else print(`sink ${sink} continues from there in ${counted(slots, 'slot')}`)
}

async function listRefused(sink: string, options: ClusterOptions): Promise<void> {
  const { count, events } = await withControl(options, control =>
    control.any(({ calls }) => calls.listRefusedEvents({ sink }))
  )
  if (options.json) return printJson({ sink, count, events })
  if (count === 0) return print(`sink ${sink} has no dead-lettered events`)
  const rows = events.map(({ id, atMs, subject, reason, resending }) => [
    id,
    secondText(atMs),
    clean(subject),
    clean(resending ? `${reason}; being sent again` : reason)
  ])
  for (const line of tableLines(['id', 'time', 'subject', 'reason'], rows)) print(line)
  if (count > events.length) note(`${events.length} of ${count} events are shown`)
}

async function resolveRefused(
  request: { sink: string; ids: string[]; discard: boolean },
  options: ClusterOptions
): Promise<void> {
  const { sink, ids, discard } = request
  const { count } = await withControl(options, control =>
    control.any(({ calls }) => calls.resolveRefusedEvents(request))
  )
  const result = `${counted(count, 'event')} ${discard ? 'discarded' : 'will be sent again'}`
  const unknown = new Set(ids).size - count
  if (unknown > 0) {
    throw new RingsetError(
      'USAGE',
      `${result}; ${unknown} not found in \`ringset app events refused ${shellWord(sink)}\``
    )
  }
  if (options.json) printJson({ sink, count })
  else print(result)
}

const secondText = (atMs: number): string => `${new Date(atMs).toISOString().slice(0, 19)}Z`
