import { type DataOptions, withExample, withFoundData } from '@ringset/operations/cli/options.ts'
import { StopSignals } from '@ringset/operations/cli/stop-signals.ts'
import { runLab } from '@ringset/verify/lab/lab.ts'
import type { Command } from 'commander'

export function configureLab(command: Command): void {
  withExample(withFoundData(command), 'ringset chaos lab')
  command.action(async ({ data }: DataOptions) => {
    // Force an exit, because test users may still be waiting for a stopped cluster. The delay
    // leaves time to print an error.
    const exitSoon = () => setTimeout(() => process.exit(), 100).unref()
    await runLab(data, new StopSignals({ exitsOnHurry: false }).stop).finally(exitSoon)
  })
}
