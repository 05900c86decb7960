import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { autoscale, installed, watermarks } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import { ClusterHistory, historyStepMs } from '@ringset/control/status'
import {
  type Advice,
  advise,
  applyStep,
  needsCommand,
  type ScaleSettings
} from '@ringset/operations/autoscale'
import {
  inMaintenance,
  type JsonOptions,
  sampleOf,
  withExample,
  withFoundData,
  withJson
} from '@ringset/operations/cli'
import type { SetTarget } from '@ringset/operations/launch'
import { SettingsOperator } from '@ringset/operations/operators'
import { clean, note, print, StopSignals } from '@ringset/operations/terminal'
import { failureText } from '@ringset/services/records'
import type { Command } from 'commander'
import { type SetTargetOptions, withSetTarget } from '../../set-target.ts'

interface Options extends SetTargetOptions, JsonOptions {
  readonly apply?: true
  readonly once?: true
  readonly command?: string
}

/**
 * @command set autoscale: recommend or apply scaling changes based on load
 * @order 50
 * @json set autoscale: one line whenever the recommendation changes: `{text, step, state}`
 */
export function configureAutoscale(command: Command): void {
  command
    .option('--apply', 'make the changes, until Ctrl-C; without this, only recommend')
    .option('--once', 'with --apply: make at most one change')
    .option('--command <command>', 'shell command that provisions and removes nodes and machines')
    .option('-c, --config <file>', 'configuration file, for a cluster that `up` did not start')
    .option('--credential <file>', 'credential file for --config (default: the one in --data)')
  withExample(
    withJson(withFoundData(command)),
    'ringset set autoscale',
    'ringset set autoscale --apply'
  )
  command.action((options: Options) => {
    const deployed =
      options.data === installed.data ? installed.config : join(options.data, 'cluster.yaml')
    return new Autoscaler(existsSync(deployed) ? { config: deployed, ...options } : options).run()
  })
}

class Autoscaler {
  readonly #options: Options
  readonly #history = new ClusterHistory()
  readonly #signals = new StopSignals()
  /**
   * The end of the cool-down. It is tracked here, because a failed step or an external command may
   * leave the routing table unchanged.
   */
  #restsUntilMs = 0
  #shown = ''

  constructor(options: Options) {
    this.#options = options
  }

  async run(): Promise<void> {
    const { apply, once } = this.#options
    const { stop: signal } = this.#signals
    if (!apply || once) return await this.#turn()
    // Fail immediately on a wrong option or credential, but tolerate cluster failures, which may be
    // transient.
    await withSetTarget(this.#options, ({ control }) => sampleOf(control), true).catch(error => {
      if (!['UNREACHABLE', 'TIMEOUT'].includes(error.code)) throw error
    })
    while (!signal.aborted) {
      await this.#turn().catch(error => {
        if (!(error instanceof RingsetError)) throw error
        this.#show({ text: failureText(error) }, 'failed')
      })
      const pauseMs = Math.max(historyStepMs, this.#restsUntilMs - performance.now())
      await pause(pauseMs, signal)
    }
  }

  async #turn(): Promise<void> {
    const { apply, command, json } = this.#options
    const first = await withSetTarget(this.#options, target => this.#look(target), true)
    if (!apply || !first.isPossible) {
      const isNew = this.#show(first.advice, 'advice')
      if (!isNew || json || first.advice.step === undefined) return
      return note(
        'Nothing was changed: applying changes requires ' +
          `--apply${first.isPossible ? '' : ' and --command'}.`
      )
    }
    await withSetTarget(this.#options, target =>
      inMaintenance(target.control, 'autoscaling', {}, async () => {
        // Look again, because another command may have changed the cluster before this one acquired
        // the lease.
        const { advice, isPossible, coolDownMs } = await this.#look(target)
        if (!isPossible) return
        this.#show(advice, 'started')
        await applyStep(target, advice.step!, { command, signal: this.#signals.stop }).finally(
          () => {
            this.#restsUntilMs = performance.now() + coolDownMs
          }
        )
        this.#show({ ...advice, text: 'Done.' }, 'done')
      })
    )
  }

  async #look(target: SetTarget) {
    const { control } = target
    const sample = await sampleOf(control)
    const [settings] = await Promise.all([
      settingsOf(control),
      this.#history.fetch(control, sample)
    ])
    const advice = advise(sample, this.#history, settings)
    const { step } = advice
    const isPossible = step && (this.#options.command !== undefined || !needsCommand(step, target))
    return { advice, isPossible, coolDownMs: settings.autoscale.coolDownMs }
  }

  /** Prints the advice, unless only its numbers have changed. */
  #show({ text, step }: Advice, state: 'advice' | 'started' | 'done' | 'failed'): boolean {
    const { json, apply } = this.#options
    const gist = state + text.replace(/ \d+/g, '')
    if (gist === this.#shown) return false
    this.#shown = gist
    if (json) print(JSON.stringify({ text, step, state }))
    else print(`${apply ? `${new Date().toISOString()} ` : ''}${clean(text)}`)
    return true
  }
}

/** The values in effect, which may differ from the file. */
async function settingsOf(control: ClusterControl): Promise<ScaleSettings> {
  const { settings } = await new SettingsOperator(control).get()
  const section = (prefix: string) =>
    Object.fromEntries(
      settings.flatMap(({ name, value }) =>
        name.startsWith(prefix) ? [[name.slice(prefix.length), value]] : []
      )
    )
  return {
    autoscale: autoscale.loose().parse(section('autoscale.')),
    watermarks: watermarks.loose().parse(section('watermarks.'))
  }
}
