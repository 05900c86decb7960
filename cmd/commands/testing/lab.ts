import { type DataOptions, withExample, withFoundData } from '@ringset/operations/cli'
import { StopSignals } from '@ringset/operations/terminal'
import { runLab } from '@ringset/verify/chaos'
import type { Command } from 'commander'

/**
 * @command chaos lab: run the console's test traffic and faults
 * @order 30
 */
export function configureLab(command: Command): void {
  withExample(withFoundData(command), 'ringset chaos lab')
  command.action(async ({ data }: DataOptions) => {
    // Force an exit, because test users may still be waiting for a stopped cluster. The delay
    // leaves time to print an error.
    const exitSoon = () => setTimeout(() => process.exit(), 100).unref()
    await runLab(data, new StopSignals({ exitsOnHurry: false }).stop).finally(exitSoon)
  })
}
