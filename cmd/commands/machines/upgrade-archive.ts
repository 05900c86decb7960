import { RingsetError } from '@ringset/base'
import { checkConfigText, installed } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { readDeployment } from '@ringset/operations/deploy'
import { checkArchiveServer } from '@ringset/operations/doctor'
import type { RunningCluster } from '@ringset/operations/launch'
import type { planInstallation, Site } from '@ringset/operations/machines'
import { note } from '@ringset/operations/terminal'

function refuse(problem: string | undefined): void {
  if (problem === undefined) return
  throw new RingsetError('CONFIG_INVALID', problem, {
    remedy: 'Change the URL on all nodes, and run the upgrade again. No node was restarted.'
  })
}

/**
 * Throws CONFIG_INVALID if upgraded nodes would refuse the archive's server.
 * @returns a second check, for the time after the confirmation. It runs on a machine of the
 *   deployment, if this computer cannot tell.
 */
export async function mustVerifyArchive(
  data: string,
  local: RunningCluster | undefined,
  site: Site | undefined,
  installation: Awaited<ReturnType<typeof planInstallation>>
): Promise<() => Promise<void>> {
  const ofMachine = () =>
    data === installed.data ? checkConfigText(textOf(installed.config) ?? '').config : undefined
  const config = site ? readDeployment(site.directory).config : (local?.config ?? ofMachine())
  const { problem, doubt } = config ? await checkArchiveServer(config) : {}
  refuse(problem)
  if (doubt !== undefined && installation === undefined)
    note(`warning: ${doubt}; run \`ringset config check\` on a node first`)
  return async () => refuse(doubt && (await installation?.checkArchiveServer()))
}
