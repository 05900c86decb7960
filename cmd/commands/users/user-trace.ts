import { pause } from '@ringset/base/async'
import {
  type ClusterOptions,
  sampleOf,
  wholeTime,
  withCluster,
  withControl
} from '@ringset/operations/cli'
import { TraceOperator, type UserTrace } from '@ringset/operations/operators'
import { clean, note, print, StopSignals } from '@ringset/operations/terminal'
import type { Command } from 'commander'

const pollMs = 500

/**
 * @json user trace: one line for each: `{atMs, gateway, device, fromClient, kind, session, msgid,
 * bodyBytes, error, tookMs}`
 */
export function addTraceCommand(parent: Command): void {
  const command = parent
    .command('trace <uid>')
    .description('print the packets of a user at all gateways, without their content')
    .option('--seconds <n>', 'duration, at most 900', wholeTime('s', 1, 900), 300)
  withCluster(command, 'ringset user trace ann --seconds 60')
  command.action((uid: string, options: ClusterOptions & { readonly seconds: number }) =>
    withControl(options, async control => {
      const operator = async () => new TraceOperator(control, await sampleOf(control))
      const keysOf = ({ events }: UserTrace) =>
        events.map(event => `${event.gateway} ${event.number} ${event.atMs}`)
      let printed = new Set(keysOf(await (await operator()).read(uid)))
      await (await operator()).set(uid, options.seconds * 1_000)
      note(`tracing ${uid} for ${options.seconds} s`)
      const signals = new StopSignals()
      const endMs = performance.now() + options.seconds * 1_000
      while (!signals.stop.aborted && performance.now() < endMs) {
        await pause(pollMs, signals.stop)
        const trace = await (await operator()).read(uid)
        const keys = keysOf(trace)
        for (const event of trace.events.filter((_, i) => !printed.has(keys[i]!))) {
          print(options.json ? JSON.stringify(event) : clean(eventText(event)))
        }
        printed = new Set([...printed, ...keys].slice(-100_000))
      }
      signals.release()
      await (await operator()).set(uid, 0)
    })
  )
}

function eventText(event: UserTrace['events'][number]): string {
  const { atMs, device, fromClient, gateway, kind, session, msgid, bodyBytes, error, tookMs } =
    event
  const facts = [
    session,
    msgid > 0 && `msgid ${msgid}`,
    bodyBytes > 0 && `${bodyBytes} bytes`,
    error,
    tookMs !== undefined && `after ${tookMs.toFixed(1)} ms`
  ]
  const way = `${device} ${fromClient ? '→' : '←'} ${gateway}`
  return [new Date(atMs).toISOString(), way, kind, ...facts.filter(Boolean)].join('  ')
}
