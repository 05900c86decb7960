import { counted, RingsetError } from '@ringset/base'
import { loadConfig } from '@ringset/control/config'
import { type ClusterOptions, withCluster, withControl, withExample } from '@ringset/operations/cli'
import { FileMove, openRequest } from '@ringset/operations/machines'
import { print, printJson } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { type ChangeOptions, change, withChange } from './machine.ts'
import { storeOf, withStore } from './site-options.ts'

interface CopyOptions extends ClusterOptions {
  readonly config: string
  readonly finish?: true
}

/**
 * @command deploy files: move attachments to another store
 * @order 20
 * @json deploy files copy: `{copied}`
 */
export function configureFiles(command: Command): void {
  const example = 'ringset deploy files move --s3 https://s3.example.com/bucket --s3-key key.txt'
  withExample(command, example)
  const move = command
    .command('move')
    .description('move the files of a deployment from their folder to another store')
  withChange(withStore(move), example).action((options: ChangeOptions) => {
    if (storeOf(options) === undefined && openRequest(options.data)?.store === undefined) {
      throw new RingsetError(
        'USAGE',
        'specify the new store with --seaweedfs, --s3 or --files-folder'
      )
    }
    return change('deploy files move', { add: [], remove: [] }, options)
  })
  const copy = command
    .command('copy')
    .description(
      'one step of a move: copy a folder on this machine to the store of a configuration'
    )
    .argument('<folder>', 'the former store')
    .requiredOption('-c, --config <file>', 'configuration with the new store')
    .option('--finish', 'when all nodes use the new store: also check it, and empty the folder')
  withCluster(copy, 'ringset deploy files copy .ringset/files -c new.yaml').action(run)
}

async function run(folder: string, options: CopyOptions): Promise<void> {
  const move = new FileMove(folder, loadConfig(options.config).files)
  const copied = await (options.finish
    ? withControl(options, control => move.finish(control))
    : move.copy())
  if (options.json) printJson({ copied })
  else
    print(
      `${counted(copied, 'file')} copied${options.finish ? '; the new store has all files' : ''}`
    )
}
