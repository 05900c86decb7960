import { counted, shellWord } from '@ringset/base'
import { getOrInsert, Tally } from '@ringset/base/collections'
import type { HandlerOutcome } from '@ringset/protocol/features'
import { serviceOfHandler } from '@ringset/routing-table/handlers'
import type { ClusterSample } from '../interface/cluster-control.ts'
import { handlerStatsViews, handlerViews } from '../interface/views/handler-views.ts'
import type { HandlerStatsView } from '../interface/views/service-views.ts'
import { type Case, type CheckBody, type Facts, topic } from './check.ts'

/**
 * A handler is impaired once its recent errors reach both this count and this fraction of requests.
 */
const errorsMin = { count: 5, share: 0.05 } as const
/**
 * The limit on reported problems. One key can create thousands of handlers, and each problem
 * becomes a stored alert.
 */
const problemsMax = 100
/** This many restarts within five minutes indicate a crash loop. */
const restartsMin = 3

/** The checks for failed requests: the outcomes that each counts, and how it describes them. */
const errorKinds = {
  HandlerGone: [['unavailable'], 'found no instance in their set'],
  HandlerSaturated: [['overloaded'], 'found all instances busy'],
  HandlerFailing: [['failed', 'timeout', 'lost'], 'failed, were lost or missed their deadline']
} satisfies Record<string, [HandlerOutcome[], string]>

/** A case of the check `code`. The subject is a handler or a service. */
interface HandlerProblem extends Case {
  readonly code: string
  /** True if the instances serve only one tenant. */
  readonly isOfTenant?: boolean
}

const downRemedy =
  'repair its endpoints. If they are running, look for a request that blocks or crashes them: the gateways log `handler_user_paused`'

const subjectOf = ({ name, tenant }: { name: string; tenant: string }): string =>
  name + (tenant && ` of ${tenant}`)

const sum = (rows: readonly HandlerStatsView[], outcomes?: readonly string[]): number =>
  rows
    .flatMap(row => Object.entries(row.outcomes))
    .reduce((total, [name, count]) => total + (outcomes?.includes(name) === false ? 0 : count), 0)

/**
 * The handlers that are gone, failing or saturated, as observed by the gateways over 30 s, and the
 * services that differ from their desired state. Those with errors come first.
 */
export function handlerProblems(sample: ClusterSample): HandlerProblem[] {
  const all = handlerStatsViews(sample).filter(({ name }) => name !== '')
  const serviceOf = ({ name, tenant }: HandlerStatsView) => `${tenant} ${serviceOfHandler(name)}`
  const running = new Set(all.filter(({ instances }) => instances > 0).map(serviceOf))
  const lacking = new Set(
    serviceReports(sample).flatMap(one =>
      one.healthy < one.desired ? `${one.tenant} ${one.name}` : []
    )
  )
  const bySubject = new Map<string, HandlerStatsView[]>()
  for (const row of all) getOrInsert(bySubject, subjectOf(row), () => []).push(row)
  const withDownEndpoints = new Set(
    handlerViews(sample)
      .filter(({ state }) => state === 'down')
      .flatMap(({ names, tenant }) => names.map(name => subjectOf({ name, tenant })))
  )
  const problemsOf = (subject: string, rows: HandlerStatsView[]): HandlerProblem[] => {
    const unserved = sum(rows, ['unavailable'])
    if (rows.every(({ instances }) => instances === 0)) {
      // If the service is running, it has simply removed this handler. If it lacks no instance, it
      // was closed on purpose. Either matters only if users still call the handler.
      const service = serviceOf(rows[0]!)
      const isMissed =
        rows.some(({ isStable }) => isStable) && !running.has(service) && lacking.has(service)
      const code = unserved > 0 ? 'HandlerGone' : 'HandlerStopped'
      const refused =
        unserved > 0 ? `, and ${counted(unserved, 'request')} could not be served` : ''
      if (withDownEndpoints.has(subject)) {
        const text = `handler ${subject} has no endpoint that passes its health check${refused}`
        return [{ code, subject, text, remedy: downRemedy }]
      }
      const text = `handler ${subject} has no instance${refused}`
      return isMissed || unserved > 0
        ? [{ code, subject, text, remedy: startRemedy(rows[0]!.name) }]
        : []
    }
    return [
      ...impairment('HandlerGone', subject, rows, 'start an instance for each set'),
      ...impairment('HandlerSaturated', subject, rows),
      ...rows
        .filter(row => row.isUsual && row.isRejected)
        .map(({ version }): HandlerProblem => {
          const text = `handler ${subject} is served by the rejected version ${version}, because no other version is running`
          return { code: 'HandlerRejectedVersion', subject, text }
        }),
      ...rows.flatMap(row =>
        impairment(
          'HandlerFailing',
          `${subject} ${row.version}`.trim(),
          [row],
          failingRemedy(row.isStable || row.isRejected ? '' : row.version)
        )
      )
    ]
  }
  const problems = [...bySubject].flatMap(([subject, rows]) =>
    problemsOf(subject, rows).map(problem => ({ ...problem, tenant: rows[0]!.tenant }))
  )
  // Interleave the tenants, so that one tenant's problems do not hide another's.
  const counts = new Tally()
  const ranked = [...problems, ...serviceProblems(sample)]
    .sort((a, b) => Number(b.code in errorKinds) - Number(a.code in errorKinds))
    .map(({ tenant, ...problem }) => ({
      problem: { ...problem, isOfTenant: tenant !== '' },
      turn: counts.add(tenant, 1)
    }))
  const shown = new Set(ranked.toSorted((a, b) => a.turn - b.turn).slice(0, problemsMax))
  return ranked.flatMap(one => (shown.has(one) ? one.problem : []))
}

const serviceReports = ({ nodes }: ClusterSample) =>
  nodes
    .flatMap(({ status }) => status?.transfers ?? [])
    .flatMap(({ handlerServices }) => handlerServices)

/**
 * The services that lack instances or are in a crash loop, using the worst state that any gateway
 * reports.
 */
function serviceProblems(sample: ClusterSample): (HandlerProblem & { tenant: string })[] {
  const reports = serviceReports(sample)
  const byService = new Map<string, typeof reports>()
  for (const report of reports) getOrInsert(byService, subjectOf(report), () => []).push(report)
  return [...byService].flatMap(([subject, own]) => {
    const { tenant, desired, healthy, missing } = own.reduce((a, b) =>
      b.desired - b.healthy > a.desired - a.healthy ? b : a
    )
    const { restarts, restarted } = own.reduce((a, b) => (b.restarts > a.restarts ? b : a))
    const lost = missing.length > 0 ? `; missing: ${missing.slice(0, 5).join(', ')}` : ''
    const lack = `service ${subject}: ${healthy} of ${counted(desired, 'instance')} healthy${lost}`
    const loop = `service ${subject}: instance ${restarted} has restarted ${restarts} times in 5 minutes`
    return [
      healthy < desired ? { code: 'HandlerDegraded', subject, tenant, text: lack } : [],
      restarts >= restartsMin ? { code: 'HandlerRestarting', subject, tenant, text: loop } : []
    ].flat()
  })
}

function impairment(
  code: keyof typeof errorKinds,
  subject: string,
  rows: readonly HandlerStatsView[],
  remedy?: string
): HandlerProblem[] {
  const [outcomes, what] = errorKinds[code]
  const errors = sum(rows, outcomes)
  // Exclude rate-limited requests. A user can make any number of them, which would hide the errors.
  const requests = sum(rows) - sum(rows, ['limited'])
  if (errors < Math.max(errorsMin.count, requests * errorsMin.share)) return []
  const text = `handler ${subject}: ${errors} of ${requests} requests in the last 30 s ${what}`
  return [{ code, subject, text, ...(remedy && { remedy }) }]
}

const instanceTexts = {
  full: ['is at its concurrency limit', 'look for handlers that hang, and restart it'],
  ejected: ['is ejected, because its requests fail', 'read its log'],
  recovering: ['was ejected, and no request has succeeded since', 'read its log'],
  down: ['is failing its health check', 'repair it, or remove it from `handlers.endpoints`'],
  silent: ['does not respond', 'look for a handler that blocks it, and for a frozen machine']
} as const

/** Caches the problems, so that all checks share one pass over the handlers. */
const problemsByFacts = new WeakMap<Facts, HandlerProblem[]>()

const problemsIn = (facts: Facts): HandlerProblem[] =>
  getOrInsert(problemsByFacts, facts, () => handlerProblems(facts))

/** One tenant's own instances, or its revoked key, must not make the whole cluster unhealthy. */
const isOnlyOfTenant = ({ code, isOfTenant }: HandlerProblem): boolean =>
  isOfTenant === true && code in errorKinds

function problems(code: string): Pick<CheckBody, 'find' | 'impact'> {
  const find = (facts: Facts) =>
    problemsIn(facts).filter(problem => problem.code === code && !isOnlyOfTenant(problem))
  return code in errorKinds ? { find, impact: 'handlers' } : { find }
}

function startRemedy(name: string): string {
  return `start its instances. If the handler is retired: ringset app canary forget ${shellWord(name)}`
}

/** @param version the failing version, or an empty string if there is no release to undo. */
function failingRemedy(version: string): string {
  const undo = version && ` If a new version fails: ringset app canary undo ${version}.`
  return `read the logs of its instances.${undo} The gateways log \`handler_user_paused\` for a user who crashes instances`
}

export const handlerChecks = topic('handlers', {
  HandlerGone: {
    severity: 'critical',
    alertMinutes: 1,
    remedy: startRemedy('NAME'),
    ...problems('HandlerGone')
  },
  // The handler has no callers, but its instances have crashed, are declared, or fail their checks.
  HandlerStopped: {
    severity: 'notice',
    alertMinutes: 5,
    remedy: startRemedy('NAME'),
    ...problems('HandlerStopped')
  },
  HandlerFailing: {
    severity: 'critical',
    alertMinutes: 2,
    remedy: failingRemedy('VERSION'),
    ...problems('HandlerFailing')
  },
  HandlerSaturated: {
    severity: 'degraded',
    alertMinutes: 2,
    remedy:
      'start more instances, raise their `concurrency`, or find what makes them slow. Restart instances whose handlers hang',
    ...problems('HandlerSaturated')
  },
  TenantHandlerFailing: {
    severity: 'warning',
    alertMinutes: 2,
    remedy: 'tell the tenant, whose own instances are missing, failing or busy',
    find: facts => problemsIn(facts).filter(isOnlyOfTenant)
  },
  HandlerDegraded: {
    severity: 'warning',
    alertMinutes: 2,
    remedy:
      'start or repair the instances. If fewer are intended, set their number in `handlers.services`',
    ...problems('HandlerDegraded')
  },
  HandlerRestarting: {
    severity: 'warning',
    alertMinutes: 0,
    remedy: 'check the logs of the instance and its supervisor',
    ...problems('HandlerRestarting')
  },
  HandlerRejectedVersion: {
    severity: 'warning',
    alertMinutes: 1,
    remedy:
      'start the stable version, and stop the rejected one. To accept it after all: ringset app canary promote VERSION',
    ...problems('HandlerRejectedVersion')
  },
  HandlerInstanceUnhealthy: {
    severity: 'warning',
    remedy: 'read its log',
    find: ({ status: { handlers = [] } }) =>
      handlers.flatMap(({ instance, state, problem }) => {
        if (state === 'up' || state === 'draining') return []
        const [words, remedy] = instanceTexts[state]
        const effect = state === 'recovering' ? '' : '; other instances are serving its users'
        const text = `instance ${instance} ${words}${problem ? `: ${problem}` : effect}`
        return { subject: instance, text, remedy }
      })
  }
})
