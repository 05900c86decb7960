import { grouped } from '@ringset/base'
import { type Health, sentence } from '@ringset/control/health'
import {
  type ClusterStatus,
  comparedText,
  type HandlerView,
  lagOf,
  type NodeView,
  nodeVersions,
  openUpgrade,
  type RaftGroupView,
  type RelayView,
  type SetView,
  type SinkView
} from '@ringset/control/status'
import { slotsText } from '@ringset/operations/operators'
import {
  bytesText,
  type Colour,
  clean,
  columnsOf,
  durationText,
  paint,
  tableLines,
  withProgram,
  wrapLines
} from '@ringset/operations/terminal'
import { busiestStatsLines, runningText } from './handler-lines.ts'
import type { Picture, SetRates } from './rates.ts'

/** Below this width, the view with rates omits the columns that change rarely. */
const wideColumns = 120
/** Problems beyond this many are counted but not listed. */
const attentionShown = 8

/**
 * The state of a cluster as text: what needs attention, a summary, a table of sets and a table of
 * nodes. Includes rates if there is an earlier state.
 */
export function statusLines(picture: Picture, withRates: boolean): string[] {
  const { status, health } = picture
  const shown = { rates: withRates, details: !withRates || columnsOf() >= wideColumns }
  const wrapped = (lines: readonly string[]) => lines.flatMap(line => wrapLines(line))
  return [
    ...wrapped([
      ...(health ? attentionLines(health) : []),
      headline(status),
      ...(health ? [serviceLine(health)] : []),
      ...entryLine(status),
      ...(status.maintenance
        ? [`The maintenance lease is held by ${clean(status.maintenance)}.`]
        : [])
    ]),
    ...wrapped(upgradeLines(status)),
    '',
    ...setLines(picture, shown),
    ...wrapped(movesLines(status)),
    ...wrapped(comparedLines(status)),
    ...(status.sinks.length > 0 ? ['', ...sinkLines(status.sinks)] : []),
    ...(status.relays ? ['', ...relayLines(status.relays)] : []),
    ...(status.handlers ? ['', ...handlerLines(status.handlers)] : []),
    ...(status.handlerFigures ? ['', ...busiestStatsLines(status.handlerFigures)] : []),
    '',
    ...nodeLines(picture, shown)
  ]
}

function comparedLines({ arbiter, sets }: ClusterStatus): string[] {
  const active = sets.filter(({ state }) => state !== 'lost' && state !== 'unlisted')
  const text = comparedText([
    ...active.map(({ id, router }) => ({ name: `set ${id}`, view: router })),
    { name: 'the arbiter group', view: arbiter }
  ])
  return text ? [sentence(text)] : []
}

function serviceLine({ service }: Health): string {
  return paint(`${service.text}.`, service.level === 'served' ? 'green' : 'red')
}

function attentionLines({ problems, warnings }: Health): string[] {
  const lines = [
    ...problems.map(text => `  ${paint(clean(text), 'red')}`),
    ...warnings.map(text => `  ${paint(clean(text), 'yellow')}`)
  ]
  if (lines.length === 0) return []
  const title = problems.length > 0 ? 'Degraded' : 'Needs attention'
  const more = lines.length - attentionShown
  return [
    paint(withProgram(`${title} (\`ringset doctor\` suggests fixes):`), 'bold'),
    ...lines.slice(0, attentionShown),
    ...(more > 0 ? [`  and ${more} more`] : []),
    ''
  ]
}

interface ShownColumns {
  readonly rates: boolean
  readonly details: boolean
}

type Column<T> = readonly [head: string, cell: (row: T) => string | number, isShown?: boolean]

function tableOf<T>(rows: readonly T[], all: readonly Column<T>[]): string[] {
  const columns = all.filter(([, , isShown = true]) => isShown)
  return tableLines(
    columns.map(([head]) => head),
    rows.map(row => columns.map(([, cell]) => cell(row)))
  )
}

function setLines({ status, perSecond }: Picture, { rates, details }: ShownColumns): string[] {
  const rate = (name: keyof SetRates) => (set: SetView) =>
    Math.round(perSecond.get(set.id)?.[name] ?? 0)
  return tableOf(status.sets, [
    ['set', set => set.id],
    ['state', set => stateText(set.state)],
    ['slots', set => set.slots, details],
    ['home', set => set.home ?? '', status.sets.some(({ home }) => home)],
    ['leader', leaderText],
    ['sent/s', rate('messages'), rates],
    ['pushed/s', rate('pushes'), rates],
    ['commits/s', rate('commits'), rates],
    ['term', set => set.router.term, details],
    ['commit', set => grouped(set.router.commit), details],
    ['replicas', set => (set.state === 'lost' ? survivorText : replicasText)(set.router)],
    ['conns', connectionsOf],
    ['users', set => set.users, details]
  ])
}

export function sinkLines(sinks: readonly SinkView[]): string[] {
  return tableOf(sinks, [
    ['sink', sink => sink.id],
    ['state', ({ state }) => paint(state, state === 'ok' ? 'green' : 'yellow')],
    ['waiting', sink => sink.waiting],
    ['lag', sink => (sink.lagMs < 1_000 ? '' : durationText(sink.lagMs))],
    ['missed', sink => sink.missed, sinks.some(({ missed }) => missed > 0)],
    ['dead letters', sink => sink.setAside, sinks.some(({ setAside }) => setAside > 0)],
    ['exporters', sink => sink.exporters.join(' ')],
    [
      'error',
      sink => clean(sink.error || sink.warning),
      sinks.some(sink => sink.error || sink.warning)
    ]
  ])
}

function reached({ linked, unlinked }: RelayView | HandlerView): string {
  const text = `${linked.length} of ${linked.length + unlinked.length}`
  return paint(text, unlinked.length === 0 ? 'green' : 'yellow')
}

function handlerLines(instances: readonly HandlerView[]): string[] {
  const namesText = ({ names }: HandlerView): string =>
    names.slice(0, 3).join(' ') + (names.length > 3 ? ` and ${names.length - 3} more` : '')
  return tableOf(instances, [
    ['instance', one => clean(one.instance)],
    ['version', one => clean(one.version)],
    ['state', ({ state }) => paint(state, state === 'up' ? 'green' : 'yellow')],
    ['sets', one => one.sets.join(' ')],
    ['tenant', one => one.tenant, instances.some(({ tenant }) => tenant)],
    ['gateways', reached],
    ['running', runningText],
    ['requests', one => one.requests],
    ['failed', one => one.failures],
    ['handlers', namesText]
  ])
}

function relayLines(relays: readonly RelayView[]): string[] {
  return tableOf(relays, [
    ['relay', relay => relay.id],
    ['gateways', reached],
    ['conns', relay => relay.connections],
    ['addresses', relay => clean(relay.addresses.join(' '))]
  ])
}

/** Client connections of a set. */
export function connectionsOf(set: SetView): number {
  return set.transfers.reduce((sum, transfer) => sum + transfer.connections, 0)
}

const drainedText = (name: string): string => paint(`${name} (drained)`, 'yellow')

/** Shows zones only if there are several. During an upgrade, versions take the place of pids. */
function nodeLines({ status, cores }: Picture, { rates, details }: ShownColumns): string[] {
  const zoned = new Set(status.nodes.map(({ zone }) => zone)).size > 1
  const isUpgrading = openUpgrade(status) !== undefined
  return tableOf(status.nodes, [
    [
      'node',
      ({ id, zone, isDrained }) =>
        isDrained && !status.drainedZones?.includes(zone) ? drainedText(id) : id
    ],
    ['zone', ({ zone }) => (status.drainedZones?.includes(zone) ? drainedText(zone) : zone), zoned],
    ['state', node => stateText(node.state)],
    ['version', node => clean(node.version), isUpgrading],
    ['disk', diskText],
    ['pid', node => node.pid || '', details && !isUpgrading],
    ['up', node => (node.uptimeMs === 0 ? '' : durationText(node.uptimeMs))],
    ['cpu', node => `${Math.round(100 * (cores.get(node.id) ?? 0))} %`, rates],
    ['memory', node => (node.rssBytes === 0 ? '' : bytesText(node.rssBytes))],
    ['loop p99', node => (node.uptimeMs === 0 ? '' : `${node.eventLoopP99Ms.toFixed(1)} ms`)],
    ['roles', node => rolesText(status, node.roles), details]
  ])
}

/** Formats disk usage, and any damage that the scrubber has found. */
function diskText({ scrub, diskShare }: NodeView): string {
  if (scrub?.repairPending) return paint('damaged', 'red')
  const text = diskShare === undefined ? '' : `${Math.floor(diskShare * 100)} %`
  return scrub?.damagedFiles ? paint(`${text}, ${scrub.damagedFiles} repaired`, 'yellow') : text
}

function movesLines({ moves }: ClusterStatus): string[] {
  if (moves.length === 0) return []
  const ways = new Map<string, number[]>()
  for (const { slot, from, to } of moves) {
    const way = `${from} → ${to}`
    ways.set(way, [...(ways.get(way) ?? []), slot])
  }
  const texts = [...ways].map(([way, slots]) => `${way}: ${slotsText(slots)}`)
  const count = moves.length === 1 ? '1 slot' : `${moves.length} slots`
  return ['', paint(`${count} moving, ${texts.join('; ')}`, 'yellow')]
}

/** Marks draining gateways, because the state of their node does not show it. */
function rolesText({ sets }: ClusterStatus, roles: readonly string[]): string {
  const draining = sets
    .flatMap(({ transfers }) => transfers)
    .filter(({ state }) => state === 'draining')
    .map(({ id }) => `transfer/${id}`)
  return roles
    .map(role => (draining.includes(role) ? paint(`${role} (draining)`, 'yellow') : role))
    .join(' ')
}

function headline(status: ClusterStatus): string {
  const { arbiter } = status
  const name = paint(status.cluster || 'cluster', 'bold')
  const leader = arbiter.leader ?? paint('none', 'red')
  const version = openUpgrade(status)
    ? `cluster version ${status.clusterVersion}`
    : `version ${clean(nodeVersions(status)[0] ?? 'unknown')}`
  const mode = status.mode === 'production' ? '' : `  ${paint(status.mode, 'yellow')}`
  return `${name} ${status.clusterId}  epoch ${status.epoch}  ${version}${mode}\narbiter ${leader} (term ${arbiter.term}; ${replicasText(arbiter)})`
}

/** Empty unless an upgrade is incomplete or not finalized. */
export function upgradeLines(status: ClusterStatus): string[] {
  const open = openUpgrade(status)
  return open ? [paint(clean(open.text), 'yellow'), withProgram(clean(open.remedy))] : []
}

/** Returns the cluster's public address, falling back to its entry points' addresses. */
export function webAddresses({ publicUrl, entries }: ClusterStatus): string[] {
  return publicUrl === undefined ? entries.map(({ url }) => url) : [publicUrl]
}

function entryLine(status: ClusterStatus): string[] {
  const urls = webAddresses(status).map(url => paint(clean(url), 'cyan'))
  return urls.length === 0 ? [] : [`web ${urls.join(' ')}`]
}

/** Describes a set's leader. A lost set has none. */
function leaderText({ state, router, isAway }: SetView): string {
  if (isAway) return paint(`${router.leader} (away)`, 'yellow')
  return router.leader ?? (state === 'lost' ? '' : paint('none', 'red'))
}

/** The replica whose data is read. The other replicas of a lost set are no longer used. */
function survivorText({ replicas }: RaftGroupView): string {
  const texts = replicas.map(({ id, role }) => {
    if (role === 'unreachable') return paint(`${id}:down`, 'red')
    return role === 'removed' ? paint(`${id}:removed`, 'yellow') : `${id}:read`
  })
  return texts.join(' ')
}

/** Formats how far each replica lags behind the leader's commit index. */
function replicasText({ replicas, commit, joint }: RaftGroupView): string {
  const texts = replicas.map(({ id, role, match, isolated }) => {
    if (role === 'unreachable') return paint(`${id}:down`, 'red')
    if (isolated) return paint(`${id}:isolated`, 'red')
    if (['quarantined', 'halted', 'stalled'].includes(role)) return paint(`${id}:${role}`, 'red')
    if (role === 'waiting' || role === 'removed') return paint(`${id}:${role}`, 'yellow')
    if (role === 'leader') return paint(`${id}:leader`, 'green')
    const behind = lagOf({ commit }, { match })
    if (role === 'learner') {
      return paint(behind > 0 ? `${id}:learner-${grouped(behind)}` : `${id}:learner`, 'cyan')
    }
    return behind > 0 ? `${id}:-${grouped(behind)}` : `${id}:ok`
  })
  return [...texts, ...(joint ? [paint('(changing)', 'yellow')] : [])].join(' ')
}

function stateText(state: string): string {
  const colours: Record<string, Colour> = {
    active: 'green',
    running: 'green',
    unreachable: 'red',
    unavailable: 'red',
    fenced: 'red',
    lost: 'red'
  }
  return paint(state, colours[state] ?? 'yellow')
}
