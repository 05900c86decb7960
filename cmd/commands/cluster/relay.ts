import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError, shellWord } from '@ringset/base'
import { dataFolder, loadConfig } from '@ringset/control/config'
import {
  type DataOptions,
  type JsonOptions,
  withExample,
  withFoundData,
  withJson
} from '@ringset/operations/cli'
import {
  note,
  paint,
  print,
  printJson,
  StopSignals,
  withProgram
} from '@ringset/operations/terminal'
import type { Command } from 'commander'

interface InitOptions extends DataOptions, JsonOptions {
  readonly config?: string
  readonly out?: string
  readonly certificate?: string
  readonly key?: string
}

const example =
  'ringset deploy relay init sydney --data deploy --certificate chain.pem --key key.pem'

/**
 * @command deploy relay: set up or run a relay near distant users
 * @order 30
 * @json deploy relay init: `{id, folder, warnings}`
 */
export function configureRelay(command: Command): void {
  withExample(command, example)
  const init = command
    .command('init')
    .description("write or update the folder for a relay's machine")
    .argument('<id>', 'id of the relay in `cluster.relays`')
    .option('-c, --config <file>', 'configuration (default: that of the data directory)')
    .option('--out <dir>', 'the folder to write (default: relays/ID in the data directory)')
    .option('--certificate <file>', 'public certificate for the host of the relay')
    .option('--key <file>', 'private key of that certificate')
  withExample(withJson(withFoundData(init)), example).action(writeFolder)
  const run = command
    .command('run')
    .description('run a relay in the foreground; the log goes to stdout')
    .argument('<dir>', 'the folder created by `deploy relay init`')
  withExample(run, 'ringset deploy relay run /etc/ringset-relay').action(runHere)
}

async function writeFolder(id: string, options: InitOptions): Promise<void> {
  const { data, certificate, key, out: folder = join(data, 'relays', id) } = options
  if ((certificate === undefined) !== (key === undefined)) {
    throw new RingsetError('USAGE', '--certificate and --key must be used together')
  }
  const deployed = join(data, 'cluster.yaml')
  const path = options.config ?? (existsSync(deployed) ? deployed : dataFolder(data).configFile)
  const files = certificate === undefined || key === undefined ? undefined : { certificate, key }
  const { writeRelayFolder } = await import('@ringset/operations/deploy')
  const config = loadConfig(path)
  const warnings = await writeRelayFolder({ config, id, data, folder, certificate: files })
  if (options.json) {
    printJson({ id, folder, warnings })
    return
  }
  for (const warning of warnings) note(`${paint('warning', 'yellow')}: ${warning}`)
  print(`Copy ${folder} to the machine of the relay, and run its install.sh as root.`)
  print(`Without systemd: ${withProgram(`ringset deploy relay run ${shellWord(folder)}`)}`)
}

async function runHere(folder: string): Promise<void> {
  const { runRelay } = await import('@ringset/node/relay')
  const relay = await runRelay(folder)
  await once(new StopSignals().stop, 'abort')
  await relay.stop().finally(() => process.exit(0))
}
