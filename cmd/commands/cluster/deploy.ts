import { type Command, InvalidArgumentError, Option } from 'commander'
import { RingsetError } from '../../../src/base/errors.ts'
import { defaultDeployDirectory } from '../../../src/config/data-folder.ts'
import { letsEncrypt } from '../../../src/operations/deploy/acme.ts'
import {
  type Deployment,
  initDeployment,
  updateDeployment
} from '../../../src/operations/deploy/deploy.ts'
import {
  chooseProcesses,
  type ProcessOptions,
  processLayouts
} from '../../../src/operations/deploy/processes.ts'
import { setsMax } from '../../../src/operations/deploy/templates.ts'
import { type JsonOptions, wholeNumber, withExample, withJson } from '../../options.ts'
import { note, paint, print, printJson, tableLines } from '../../output/terminal.ts'
import { addInstallCommands } from '../machines/install.ts'
import { hostList, type StoreOptions, storeOf, withStore } from '../machines/site-options.ts'

interface InitCommandOptions extends JsonOptions, ProcessOptions, StoreOptions {
  readonly hosts: string[]
  readonly publicUrl?: string
  readonly calls?: boolean
  readonly acme?: string
  readonly acmeServer?: string
  readonly name: string
  readonly sets?: number
  readonly proxies?: string[]
  readonly mqtt: boolean
  readonly certificate?: string
  readonly key?: string
}

const example = 'ringset deploy init --hosts chat.example.com --acme you@example.com'

export function configureDeploy(command: Command): void {
  withExample(command, example)
  const init = command
    .command('init')
    .description('write configuration, secrets, systemd units and nginx files for a new cluster')
    .argument('[dir]', 'a new folder', defaultDeployDirectory)
    .requiredOption('--hosts <hosts>', 'names or addresses of the machines, with commas', hostList)
    .option(
      '--public-url <url>',
      'for users: https://HOST[:PORT] (default: the only host)',
      publicUrl
    )
    .option('--acme <email>', "get and renew its certificate; accepts the authority's terms", email)
    .addOption(
      new Option('--acme-server <url>', "directory of that authority (default: Let's Encrypt)")
        .env('RINGSET_ACME_SERVER')
        .argParser(acmeServer)
    )
    .option('--calls', 'run coturn on each machine, for calls between networks')
    .option('--certificate <file>', 'for the public address (default: one for a trial)')
    .option('--key <file>', 'private key of that certificate')
    .option('--name <name>', 'name of the cluster', 'production')
    .option('--sets <n>', 'number of sets (default: one per machine)', wholeNumber(1, setsMax))
    .option(
      '--cores <n>',
      'cores of each machine, which decide the processes',
      wholeNumber(1, 4_096)
    )
    .addOption(
      new Option('--processes <layout>', 'what gets its own process (default: by --cores)').choices(
        processLayouts
      )
    )
    .option('--proxies <networks>', 'addresses of the machines, if unknown here', list)
    .option('--no-mqtt', 'do not accept MQTT at port 8883')
  withExample(withJson(withStore(init)), example).action(create)
  const update = command
    .command('update')
    .description('write the folders of the machines again, after a change of file or secrets')
    .argument('[dir]', 'the folder of `deploy init`', defaultDeployDirectory)
  withExample(withJson(update), 'ringset deploy update').action(
    async (directory: string, options: JsonOptions) =>
      report(await updateDeployment(directory), options, directory)
  )
  addInstallCommands(command)
}

function list(text: string): string[] {
  return text.split(',').map(item => item.trim())
}

function email(text: string): string {
  if (/^[^\s@]+@[^\s@]+$/.test(text)) return text
  throw new InvalidArgumentError('It must be an email address.')
}

function acmeServer(text: string): string {
  if (URL.canParse(text) && text.startsWith('https://')) return text
  throw new InvalidArgumentError('It must be an https URL.')
}

function publicUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined
  const isOrigin = url?.protocol === 'https:' && url.href === `${url.origin}/`
  if (isOrigin && /^[a-z0-9.-]+$/.test(url.hostname)) return url.origin
  throw new InvalidArgumentError('It must be like https://chat.example.com, without a path.')
}

async function create(directory: string, options: InitCommandOptions): Promise<void> {
  const { certificate, key, sets = Math.min(options.hosts.length, setsMax) } = options
  if ((certificate === undefined) !== (key === undefined)) {
    throw new RingsetError('USAGE', '--certificate and --key belong together')
  }
  const { hosts, acme, acmeServer: server = letsEncrypt } = options
  if (acme && certificate) throw new RingsetError('USAGE', 'choose --acme or --certificate')
  if (options.publicUrl === undefined && (hosts.length > 1 || hosts[0]!.includes(':'))) {
    throw new RingsetError('USAGE', 'name the address for users with --public-url')
  }
  const files = certificate === undefined || key === undefined ? undefined : { certificate, key }
  const { processes, reason } = chooseProcesses(options)
  const deployment = await initDeployment({
    ...options,
    directory,
    publicUrl: options.publicUrl ?? `https://${hosts[0]}`,
    acme: acme === undefined ? undefined : { email: acme, server },
    store: storeOf(options),
    sets,
    processes,
    certificate: files
  })
  if (options.json) {
    printJson({ ...deployment, processes, reason })
    return
  }
  print(reason)
  if (processes !== 'machine') {
    const count = Math.max(...deployment.machines.map(({ nodes }) => nodes.length))
    print(`A machine runs up to ${count} processes: plan 1 GiB of memory for each.`)
    print('Also open ports 7401 to 7600 to the machines, this computer and your back ends.')
  }
  print('')
  report(deployment, options, `${directory} --admin NAME`)
  print(`Keep ${directory} safe: it has the keys of the cluster.`)
}

function report(deployment: Deployment, { json }: JsonOptions, installWords: string): void {
  if (json) {
    printJson(deployment)
    return
  }
  const rows = deployment.machines.map(({ nodes, folder }) => [nodes.join(', '), folder])
  for (const line of tableLines(['nodes', 'folder'], rows)) print(line)
  for (const warning of deployment.warnings) note(`${paint('warning', 'yellow')}: ${warning}`)
  print(`\nNext: ringset deploy install ${installWords}`)
}
