import { existsSync } from 'node:fs'
import { RingsetError, shellWord } from '@ringset/base'
import { defaultDeployDirectory, installed } from '@ringset/control/config'
import {
  type JsonOptions,
  matching,
  wholeNumber,
  withExample,
  withJson,
  wordList
} from '@ringset/operations/cli'
import {
  chooseProcesses,
  type DataCentre,
  type Deployment,
  furtherPortsNote,
  generatedSources,
  initDeployment,
  interleaved,
  keepKeyText,
  letsEncrypt,
  type ProcessOptions,
  pathsOf,
  processLayouts,
  type Setup,
  setsMax,
  updateDeployment,
  webServerBlock,
  webServers
} from '@ringset/operations/deploy'
import { isThisMachine, mustKeepGuarantees } from '@ringset/operations/machines'
import {
  note,
  paint,
  print,
  printJson,
  printText,
  tableLines,
  withProgram
} from '@ringset/operations/terminal'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { guaranteeLines } from '../machines/guarantee-lines.ts'
import { addInstallCommands } from '../machines/install.ts'
import { addLaterCommands } from '../machines/later-steps.ts'
import {
  accessTo,
  type CertificateOptions,
  certificateOf,
  hostList,
  publicUrl,
  type StoreOptions,
  siteName,
  storeOf,
  withRisk,
  withStore
} from '../machines/site-options.ts'

interface InitCommandOptions extends JsonOptions, ProcessOptions, StoreOptions, CertificateOptions {
  readonly hosts?: string[]
  readonly site?: readonly DataCentre[]
  readonly publicUrl?: string
  readonly calls?: boolean
  readonly acme?: string
  readonly acmeServer?: string
  readonly name: string
  readonly proxies?: string[]
  readonly mqtt: boolean
  readonly tcp?: true
  readonly behind?: Setup['behind']
}

const example = 'ringset deploy init --hosts chat.example.com --acme you@example.com'

/**
 * @command deploy: install on servers; manage machines and certificates
 * @order 90
 * @json deploy init: `{ publicUrl, machines: [{ host, nodes, folder }], promises, warnings, sets,
 * processes, reason, block, recoveryKey }`
 * @json deploy update: as `deploy init`, without `reason`, `block` and `recoveryKey`
 */
export function configureDeploy(command: Command): void {
  withExample(command, example)
  const init = command
    .command('init')
    .description('write configuration, secrets, systemd units and nginx files for a new cluster')
    .argument('[dir]', 'a new folder', defaultDeployDirectory)
    .option('--hosts <hosts>', 'names or addresses of the machines, separated by commas', hostList)
    .addOption(
      new Option(
        '--site <name=hosts>',
        'the machines of one data centre, instead of --hosts; may be repeated'
      )
        .argParser(withDataCentre)
        .conflicts('hosts')
    )
    .option(
      '--public-url <url>',
      'public URL: https://HOST[:PORT] (default: the only host)',
      publicUrl
    )
    .option(
      '--acme <email>',
      "obtain and renew the certificate through ACME; accepts the CA's terms",
      email
    )
    .addOption(
      new Option('--acme-server <url>', "ACME directory URL (default: Let's Encrypt)")
        .env('RINGSET_ACME_SERVER')
        .argParser(acmeServer)
    )
    .addOption(
      new Option(
        '--behind <server>',
        'run behind your web server, which owns port 443 and the certificate'
      ).choices(webServers)
    )
    .option('--calls', 'run coturn on each machine, for calls between networks')
    .option('--certificate <file>', 'certificate for the public address (default: a temporary one)')
    .option('--key <file>', 'private key of that certificate')
    .option('--name <name>', 'name of the cluster', 'production')
    .option(
      '--sets <n>',
      'number of sets (default: based on the machines and --cores)',
      wholeNumber(1, setsMax)
    )
    .option(
      '--cores <n>',
      'cores per machine; determines the number of sets and processes',
      wholeNumber(1, 4_096)
    )
    .addOption(
      new Option(
        '--processes <layout>',
        'what gets its own process (default: based on --cores)'
      ).choices(processLayouts)
    )
    .option(
      '--proxies <networks>',
      'addresses of the machines, if they cannot be resolved locally',
      wordList
    )
    .option('--no-mqtt', 'do not accept MQTT at port 8883')
    .option('--tcp', 'accept TCP with TLS, at a port from 10101 for each gateway')
  withExample(withJson(withStore(init)), example).action(create)
  const update = command
    .command('update')
    .description("regenerate the machines' folders after changing the configuration or secrets")
    .argument('[dir]', 'the folder created by `deploy init`', defaultDeployDirectory)
  withExample(withJson(withRisk(update)), 'ringset deploy update').action(refresh)
  addInstallCommands(command)
  addLaterCommands(command)
}

async function refresh(directory: string, options: JsonOptions & { acceptRisk?: true }) {
  const site = { ...accessTo(directory, options), acceptsRisk: options.acceptRisk }
  const sources = generatedSources(directory)
  await mustKeepGuarantees(site, sources && { sources, hasData: false })
  report(await updateDeployment(directory), options, directory)
}

const email = matching(/^[^\s@]+@[^\s@]+$/, 'an email address')

function acmeServer(text: string): string {
  if (URL.canParse(text) && text.startsWith('https://')) return text
  throw new InvalidArgumentError('It must be an https URL.')
}

function withDataCentre(text: string, earlier: readonly DataCentre[] = []): DataCentre[] {
  const [name = '', hosts, ...rest] = text.split('=')
  if (hosts === undefined || rest.length > 0) {
    throw new InvalidArgumentError('It must have the form frankfurt=10.1.0.1,10.1.0.2.')
  }
  const sites = [...earlier, { name: siteName(name), hosts: hostList(hosts) }]
  hostList(interleaved(sites).join(','))
  if (earlier.every(site => site.name !== name)) return sites
  throw new InvalidArgumentError(`The site ${name} is specified twice.`)
}

/** The first machines host the file store, so the order puts them in different sites. */
function machinesOf({ hosts, site: sites = [] }: InitCommandOptions) {
  if (hosts !== undefined) return { hosts, zones: undefined }
  if (sites.length < 2) {
    throw new RingsetError(
      'USAGE',
      'specify the machines with --hosts, or with at least two --site options'
    )
  }
  const all = interleaved(sites)
  return { hosts: all, zones: all.map(host => sites.find(site => site.hosts.includes(host))!.name) }
}

async function create(directory: string, options: InitCommandOptions): Promise<void> {
  const { hosts, zones } = machinesOf(options)
  const { acme, behind, acmeServer: server = letsEncrypt } = options
  const files = certificateOf(options)
  if (acme && files)
    throw new RingsetError('USAGE', 'specify either --acme or --certificate, not both')
  if (acme && behind)
    throw new RingsetError('USAGE', `omit --acme: ${behind} provides the certificate`)
  if (options.tcp && behind && !files)
    throw new RingsetError('USAGE', `--tcp needs --certificate, because it bypasses ${behind}`)
  if (options.publicUrl === undefined && (hosts.length > 1 || hosts[0]!.includes(':'))) {
    throw new RingsetError('USAGE', 'specify the public URL with --public-url')
  }
  const sites = Math.max(1, new Set(zones).size)
  const { sets, processes, reason } = chooseProcesses(hosts.length, options, sites)
  const deployment = await initDeployment({
    ...options,
    hosts,
    zones,
    directory,
    publicUrl: options.publicUrl ?? `https://${hosts[0]}`,
    acme: acme === undefined ? undefined : { email: acme, server },
    store: storeOf(options),
    sets,
    mqtt: options.mqtt && (behind === undefined || files !== undefined),
    processes,
    certificate: files
  })
  if (
    existsSync(installed.config) &&
    (await Promise.all(hosts.map(isThisMachine))).includes(true)
  ) {
    note(
      withProgram(
        'warning: this machine already has a deployment. If its folder is lost, run `ringset deploy pull`.'
      )
    )
  }
  const { recoveryKey } = pathsOf(directory)
  const block = behind && webServerBlock(behind, deployment.publicUrl)
  if (options.json) {
    printJson({ ...deployment, sets, processes, reason, block, recoveryKey })
    return
  }
  print(reason)
  if (processes !== 'machine') {
    const count = Math.max(...deployment.machines.map(({ nodes }) => nodes.length))
    print(`A machine runs up to ${count} processes: plan 1 GiB of memory for each.`)
    print(furtherPortsNote)
  }
  if (block) print(`\nAdd this to the configuration of ${behind}, and reload it:\n\n${block}`)
  print('')
  report(deployment, options, directory, ' --admin NAME')
  print(`Keep ${directory} safe: it contains the cluster's keys.`)
  printText(keepKeyText(recoveryKey))
}

function report(deployment: Deployment, { json }: JsonOptions, directory: string, more = ''): void {
  if (json) {
    printJson(deployment)
    return
  }
  const rows = deployment.machines.map(({ nodes, folder }) => [nodes.join(', '), folder])
  for (const line of tableLines(['nodes', 'folder'], rows)) print(line)
  for (const line of ['', ...guaranteeLines(deployment.promises)]) printText(line)
  for (const warning of deployment.warnings) note(`${paint('warning', 'yellow')}: ${warning}`)
  print(withProgram(`\nNext: ringset deploy install ${shellWord(directory)}${more}`))
}
