import { shellWord } from '@ringset/base'
import { defaultDeployDirectory } from '@ringset/control/config'
import { withExample, withJson } from '@ringset/operations/cli'
import { hostsOf, readDeployment } from '@ringset/operations/deploy'
import {
  isThisMachine,
  leftovers,
  pullDeployment,
  type Site,
  surveyOwn,
  uninstall
} from '@ringset/operations/machines'
import { isConfirmed, print, printJson, printText } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { type ChangeOptions, change, withChange, withPlan } from './machine.ts'
import {
  accessTo,
  atSite,
  type CertificateOptions,
  certificateOf,
  hostList,
  publicUrl,
  type SiteOptions,
  withSsh
} from './site-options.ts'

interface UninstallOptions extends ChangeOptions {
  readonly purge?: true
  readonly without?: string[]
}

const unchanged = 'Nothing was changed. Add --yes to proceed.'

/**
 * Adds the `ringset deploy` subcommands for an installed deployment.
 * @json deploy pull: as `deploy update`, with `formerFolder`
 * @json deploy domain: as `deploy machine add`
 * @json deploy uninstall: `{hosts, deleted, done}`
 */
export function addLaterCommands(command: Command): void {
  const pulling = command
    .command('pull')
    .description('rebuild a lost or outdated folder from the machines')
    .argument('[dir]', 'destination folder; an existing one is renamed', defaultDeployDirectory)
    .option('--machine <host>', 'any of the machines (default: this one)', hostList)
    .option('--accept <id>', 'accept this copy after reviewing the differences')
  withExample(withSsh(withJson(pulling)), 'ringset deploy pull --machine a.example.com').action(
    pull
  )
  const moving = command
    .command('domain')
    .description('change the public address')
    .argument('<url>', 'https://HOST[:PORT]', publicUrl)
    .option(
      '--certificate <file>',
      'certificate for the new hostname, unless the deployment uses ACME'
    )
    .option('--key <file>', 'private key of that certificate')
  withChange(moving, 'ringset deploy domain talk.example.com').action(domain)
  const removing = command
    .command('uninstall')
    .description('stop the cluster, and remove its services and the program from the machines')
    .option('--purge', 'also delete the data, the keys and the backups on the machines')
    .option('--without <hosts>', 'machines that are down, separated by commas', hostList)
  withPlan(removing, 'ringset deploy uninstall').action((options: UninstallOptions) =>
    atSite(options.data, options, site => remove(site, options))
  )
}

async function pull(
  directory: string,
  options: SiteOptions & { machine?: string[]; accept?: string }
): Promise<void> {
  const pulled = await pullDeployment(
    accessTo(directory, options),
    options.machine?.[0] ?? 'localhost',
    options.accept
  )
  if (options.json) return printJson(pulled)
  const hosts = pulled.machines.map(({ host }) => host).join(', ')
  print(`${directory} has the deployment of ${pulled.publicUrl} on ${hosts}.`)
  if (pulled.formerFolder) print(`The former folder is ${pulled.formerFolder}.`)
}

function domain(url: string, options: ChangeOptions & CertificateOptions): Promise<void> {
  const certificate = certificateOf(options)
  const files = certificate
    ? ` --certificate ${shellWord(certificate.certificate)} --key ${shellWord(certificate.key)}`
    : ''
  return change(
    `deploy domain ${shellWord(url)}${files}`,
    { add: [], remove: [], domain: { url, certificate } },
    options
  )
}

async function remove(site: Site, options: UninstallOptions): Promise<void> {
  const { purge, without = [], json } = options
  const { config, setup } = readDeployment(site.directory)
  const hosts: string[] = []
  // This program may be one of the files to delete, so its machine goes last.
  for (const host of hostsOf(config, setup).filter(name => !without.includes(name))) {
    if (await isThisMachine(host)) hosts.push(host)
    else hosts.unshift(host)
  }
  await surveyOwn(site, hosts)
  const deleted = [...leftovers.program, ...(purge ? leftovers.data : [])]
  if (!json) {
    printText(
      `This stops the cluster on ${hosts.join(', ')}, and deletes its units and ${deleted.join(', ')}.`
    )
    printText(
      purge
        ? 'All messages, files and backups in these folders are lost permanently.'
        : 'The data and the keys are kept, so `ringset deploy install` brings the cluster back.'
    )
  }
  const yes = await isConfirmed(options)
  for (const host of yes ? hosts : []) await uninstall(site, host, deleted)
  if (json) printJson({ hosts, deleted, done: yes })
  else print(yes ? 'Done.' : unchanged)
}
