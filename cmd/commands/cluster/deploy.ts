import { isIP } from 'node:net'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { RingsetError } from '../../../src/base/errors.ts'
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

interface InitCommandOptions extends JsonOptions, ProcessOptions {
  readonly hosts: string[]
  readonly publicUrl: string
  readonly name: string
  readonly sets?: number
  readonly proxies?: string[]
  readonly mqtt: boolean
  readonly certificate?: string
  readonly key?: string
}

const defaultDirectory = 'deploy'
const hostsMax = 100
const example =
  'ringset deploy init --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --public-url https://chat.example.com'

export function configureDeploy(command: Command): void {
  withExample(command, example)
  const init = command
    .command('init')
    .description('write configuration, secrets, systemd units and nginx files for a new cluster')
    .argument('[dir]', 'a new folder', defaultDirectory)
    .requiredOption('--hosts <hosts>', 'names or addresses of the machines, with commas', hosts)
    .requiredOption('--public-url <url>', 'address for users: https://HOST[:PORT]', publicUrl)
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
  withExample(withJson(init), example).action(create)
  const update = command
    .command('update')
    .description('write the folders of the machines again, after a change of file or secrets')
    .argument('[dir]', 'the folder of `deploy init`', defaultDirectory)
  withExample(withJson(update), 'ringset deploy update').action(
    async (directory: string, options: JsonOptions) =>
      report(await updateDeployment(directory), options)
  )
}

function list(text: string): string[] {
  return text.split(',').map(item => item.trim())
}

function hosts(text: string): string[] {
  const all = list(text.toLowerCase())
  const wrong = all.find(host => isIP(host) === 0 && !/^[a-z0-9][a-z0-9.-]{0,239}$/.test(host))
  if (wrong !== undefined) throw new InvalidArgumentError(`"${wrong}" is not a name or an address.`)
  if (new Set(all).size === all.length && all.length <= hostsMax) return all
  throw new InvalidArgumentError(`It must be at most ${hostsMax} different hosts.`)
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
  const files = certificate === undefined || key === undefined ? undefined : { certificate, key }
  const { processes, reason } = chooseProcesses(options)
  const deployment = await initDeployment({
    ...options,
    directory,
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
  report(deployment, options)
  print(`Keep ${directory} safe: it has the keys of the cluster.`)
}

function report(deployment: Deployment, { json }: JsonOptions): void {
  if (json) {
    printJson(deployment)
    return
  }
  const rows = deployment.machines.map(({ nodes, folder }) => [nodes.join(', '), folder])
  for (const line of tableLines(['nodes', 'folder'], rows)) print(line)
  for (const warning of deployment.warnings) note(`${paint('warning', 'yellow')}: ${warning}`)
  print('\nCopy each folder to its machine, and run its install.sh there as root.')
}
