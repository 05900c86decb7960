import { type DataOptions, withExample, withFoundData } from '@ringset/operations/cli/options.ts'
import { StopSignals } from '@ringset/operations/cli/stop-signals.ts'
import { runLab } from '@ringset/verify/lab/lab.ts'
import type { Command } from 'commander'

export function configureLab(command: Command): void {
  withExample(withFoundData(command), 'ringset chaos lab')
  command.action(async ({ data }: DataOptions) => {
    // Test users may still wait for a cluster that has stopped. The delay lets an error be printed.
    const exitSoon = () => setTimeout(() => process.exit(), 100).unref()
    await runLab(data, new StopSignals({ exitsOnHurry: false }).stop).finally(exitSoon)
  })
}
