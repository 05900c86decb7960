import { RingsetError } from '@ringset/base'
import { defaultDeployDirectory } from '@ringset/control/config'
import { type JsonOptions, withExample, withJson } from '@ringset/operations/cli'
import { hostsOf, readDeployment, renewCertificate } from '@ringset/operations/deploy'
import { publicReach } from '@ringset/operations/doctor'
import {
  awaitNodes,
  changeLines,
  installAll,
  inviteAdministrator,
  mustBeSafe,
  prepareInstall,
  replicate,
  type Site,
  withNodes
} from '@ringset/operations/machines'
import { print, printJson, printText } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { guaranteeLines } from './guarantee-lines.ts'
import { atSite, hostList, type SiteOptions, withSite } from './site-options.ts'

interface InstallOptions extends SiteOptions {
  readonly admin?: string
  readonly without?: string[]
  readonly dryRun?: true
}

/**
 * Adds the `ringset deploy` subcommands that change machines.
 * @json deploy install: as `deploy update`, with `link`; `{changes}` for a dry run
 * @json deploy renew: `{renewed, expires}`
 */
export function addInstallCommands(command: Command): void {
  const install = command
    .command('install')
    .description("update the machines' folders, install them with ssh, and start the services")
    .argument('[dir]', 'the folder created by `deploy init`', defaultDeployDirectory)
    .option(
      '--admin <name>',
      'create an administrator account unless it exists, and print its link'
    )
    .option('--without <hosts>', 'machines that are down, separated by commas', hostList)
    .option('--dry-run', 'only check the machines, and show what would change')
  withExample(withSite(install), 'ringset deploy install --admin ann').action(
    (directory: string, options: InstallOptions) =>
      atSite(directory, options, site => run(site, options))
  )
  const renew = command
    .command('renew')
    .description('on a machine: renew the public certificate if it is due; a timer does this')
    .option('--force', 'renew even if it is not due')
  withExample(withJson(renew), 'ringset deploy renew').action(
    async ({ force = false, json }: JsonOptions & { force?: boolean }) => {
      const report = await renewCertificate(force)
      if (json) printJson(report)
      else print(`the ${report.renewed ? 'new ' : ''}certificate is valid until ${report.expires}`)
    }
  )
}

async function run(
  site: Site,
  { admin, without = [], dryRun, json }: InstallOptions
): Promise<void> {
  if (hostsOf(readDeployment(site.directory).config).every(host => without.includes(host))) {
    throw new RingsetError('USAGE', '--without excludes every machine')
  }
  const prepared = await prepareInstall(
    { ...site, acceptsRisk: site.acceptsRisk || dryRun },
    without,
    mustBeSafe
  )
  if (dryRun) {
    return json
      ? printJson({ changes: changeLines(site, prepared.surveys) })
      : print('No machine was changed.')
  }
  const deployment = await installAll(site, prepared, true)
  await awaitNodes(site, without)
  const { seaweedfs } = readDeployment(site.directory).setup
  if (seaweedfs?.every(host => !without.includes(host))) await replicate(site, seaweedfs)
  const findings = await withNodes(site, without, async control =>
    publicReach(await control.sample())
  )
  for (const { level, text, remedy } of findings)
    if (level !== 'ok') site.onWarning(`${text}; ${remedy}`)
  const code =
    admin &&
    (await withNodes(site, without, (control, config) =>
      inviteAdministrator(control, config, admin)
    ))
  const link = code && `${new URL(deployment.publicUrl).origin}/#invitation=${code}`
  if (json) return printJson({ ...deployment, link })
  deployment.warnings.forEach(site.onWarning)
  guaranteeLines(deployment.promises).forEach(printText)
  print(`The cluster is running at ${deployment.publicUrl}.`)
  if (admin && !link) print(`${admin} is an administrator already.`)
  if (link) print(`Open this link to choose the password of ${admin}:\n${link}`)
  else
    print(
      'Run `ringset node restart` to apply a new configuration or version to nodes that were ' +
        'already running.'
    )
}
