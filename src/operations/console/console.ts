import { checksOf, type Finding } from '@ringset/control/health'
import type { StartConsole } from '@ringset/node/console'
import { SettingsOperator } from '../operators/settings-operator.ts'
import { TraceOperator } from '../operators/trace-operator.ts'
import { Operators } from './access.ts'
import { Alerts } from './alerts.ts'
import type { Action } from './api/actions.ts'
import type { Operator, Overview } from './api/console-api.ts'
import { ConsoleHost, type PlaceOptions } from './console-host.ts'
import { LabFiles } from './lab/lab-files.ts'
import {
  findPeople,
  groupFacts,
  keyFacts,
  listMembers,
  settingsFacts,
  statisticsOf,
  tasksWithNames,
  userFacts,
  withNames
} from './lookups.ts'
import {
  choices,
  listCalls,
  listGroups,
  listGuests,
  listPeople,
  listTeamLinks
} from './manage/lists.ts'
import { Observer } from './observer.ts'
import { clusterFacts, historyColumns } from './overview.ts'
import { Reports } from './reports.ts'
import { addConsoleRoutes, type ConsoleCalls } from './routes.ts'
import { Tasks } from './tasks.ts'
import { withoutSecrets } from './without-secrets.ts'

/** The interval for refreshing alerts and history while no page is open. */
const watchEveryMs = 30_000
/**
 * The number of entry point nodes that refresh in the background. It is small, because each of them
 * queries all nodes.
 */
const watchersMax = 3
/** How long doctor findings are cached and shared between pages. */
const doctorMs = 10_000

/** Starts the web console server on a node with an entry point: see docs/operate/console.md. */
export async function startConsole(options: PlaceOptions): ReturnType<StartConsole> {
  const host = new ConsoleHost(options)
  const server = new ConsoleService(host)
  const { config } = options.parts
  return {
    addRoutes: (app, callers) => {
      const operators = new Operators(options.parts, callers, options.directory)
      return addConsoleRoutes(app, { config, callers, operators, calls: server.calls() })
    },
    changeSettings: (uid, title, values) =>
      host.audited(uid, title, () =>
        host.withControl(async control => {
          await new SettingsOperator(control).set(values, `${uid}, on the chat page`)
        })
      ),
    close: async () => server.close()
  }
}

/** Users choose their own names, so the audit log also records the uid. */
const actorOf = ({ uid, name }: Operator): string => (name === uid ? uid : `${name} (${uid})`)

class ConsoleService {
  readonly #place: ConsoleHost
  readonly #observer: Observer
  readonly #alerts: Alerts
  readonly #tasks: Tasks
  readonly #timer: NodeJS.Timeout | undefined
  #doctor: { readonly findings: Promise<Finding[]>; readonly endedCount: number } | undefined

  constructor(place: ConsoleHost) {
    const { config, node } = place.parts
    this.#place = place
    this.#observer = new Observer(place)
    this.#alerts = new Alerts(place.routes.records, checksOf(place.parts.features))
    this.#tasks = new Tasks(place)
    const entries = config.nodes.filter(({ roles }) => roles.some(({ role }) => role === 'entry'))
    const isWatcher = entries.slice(0, watchersMax).some(({ id }) => id === node.id)
    this.#timer = isWatcher ? setInterval(() => void this.#watch(), watchEveryMs) : undefined
  }

  calls(): ConsoleCalls {
    const place = this.#place
    const observer = this.#observer
    const tasks = this.#tasks
    const reports = new Reports(place)
    const sceneOf = (operator: Operator) => {
      const uid = place.parts.config.entry.signIn === 'demo' ? undefined : operator.uid
      return { place, observer, actor: actorOf(operator), uid }
    }
    // The action code is loaded on first use.
    const prepare = async (action: Action, operator: Operator) =>
      (await import('./actions.ts')).prepare(sceneOf(operator), action)
    return {
      reads: {
        overview: ({ known }, operator) => this.#overview(known, operator),
        history: async ({ known }) =>
          historyColumns((await observer.look()).history.points(), known),
        statistics: ({ name }) => statisticsOf(place, name),
        'past-alerts': () => this.#alerts.past(),
        doctor: () => this.#findings(),
        people: ({ name }) => findPeople(place, name),
        'all-people': ({ name }) => listPeople(place, name),
        groups: ({ name }) => listGroups(place, name),
        'team-links': ({ name }) => listTeamLinks(place, name),
        guests: ({ name }) => listGuests(place, name),
        calls: ({ name }) => listCalls(place, name),
        choices: () => choices(place),
        user: ({ name }) => userFacts(place, name),
        group: ({ name }) => groupFacts(place, name),
        'group-members': ({ name }) => listMembers(place, name),
        trace: async ({ name }) => {
          const { sample } = await observer.look()
          return new TraceOperator(observer.control, sample).read(name)
        },
        keys: () => keyFacts(observer),
        settings: () => settingsFacts(place, observer),
        audit: async ({ name }) => {
          const { items, ...page } = await tasks.page(name || undefined)
          return { ...page, tasks: await tasksWithNames(place, items) }
        },
        reports: async () => ({ folder: place.folder.reportsFolder, reports: await reports.list() })
      },
      writes: {
        plan: async (asked, operator) => {
          const { title, effects, action } = await prepare(asked, operator)
          return { title: await withNames(place, title), effects, action }
        },
        issue: async (asked, operator) =>
          (await import('./manage/issue.ts')).issue(sceneOf(operator), asked),
        run: async (action, operator) =>
          tasks.start(actorOf(operator), await prepare(action, operator)),
        stop: ({ id }, operator) => tasks.stop(id, actorOf(operator)).then(() => ({}))
      },
      report: link => reports.page(link)
    }
  }

  close(): void {
    clearInterval(this.#timer)
    this.#tasks.close()
    this.#observer.close()
  }

  async #watch(): Promise<void> {
    const { config, log } = this.#place.parts
    if (!config.console.enabled) return
    try {
      this.#alerts.evaluate((await this.#observer.look()).health)
    } catch (error) {
      log.error('console_failed', { error })
    }
  }

  async #overview(knownEpoch: number, operator: Operator): Promise<Overview> {
    const { parts, isLocal, folder } = this.#place
    const { config, node } = parts
    const [observation, tasks] = await Promise.all([this.#observer.look(), this.#tasks.recent()])
    const canCut = config.cluster.faultControl
    return {
      ...clusterFacts(observation, config, knownEpoch),
      atMs: Date.now(),
      servedBy: node.id,
      operator,
      tasks: await tasksWithNames(this.#place, tasks),
      alerts: this.#alerts.evaluate(observation.health).alerts,
      lab: isLocal ? { ...new LabFiles(folder).state(), canCut } : null
    }
  }

  /** Diagnoses again after an action, which may have been the remedy of a finding. */
  #findings(): Promise<Finding[]> {
    const { endedCount } = this.#tasks
    if (this.#doctor?.endedCount === endedCount) return this.#doctor.findings
    const findings: Promise<Finding[]> = this.#diagnose().finally(() => {
      setTimeout(() => {
        if (this.#doctor?.findings === findings) this.#doctor = undefined
      }, doctorMs).unref()
    })
    this.#doctor = { findings, endedCount }
    return findings
  }

  async #diagnose(): Promise<Finding[]> {
    const { diagnose } = await import('../doctor/doctor.ts')
    const { parts, folder, isLocal, configFile } = this.#place
    const { nodes } = (await this.#observer.look()).sample
    const findings = await diagnose({
      features: this.#place.features,
      checks: checksOf(parts.features),
      dataDirectory: folder.root,
      configFile,
      credentialFile: parts.secrets.credentialFile,
      // Skip machine checks unless the cluster is local: they would cover only whichever entry
      // point happened to respond.
      connect: isLocal ? undefined : nodes.find(({ id }) => id === parts.node.id)?.controlAddress
    })
    return findings.map(finding => ({ ...finding, text: withoutSecrets(finding.text) }))
  }
}
