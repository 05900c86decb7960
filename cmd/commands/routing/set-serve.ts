import { RingsetError } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import { type ClusterOptions, sampleOf, withCluster, withControl } from '@ringset/operations/cli'
import { mustConfirm, print, printJson, withYes } from '@ringset/operations/terminal'
import type { Command } from 'commander'

interface ServeOptions extends ClusterOptions {
  readonly yes?: true
}

/** @json set serve: `{set, changed}` */
export function configureServe(command: Command): void {
  command.description('let a set serve that waits for the arbiters or another set after a start')
  withCluster(withYes(command), 'ringset set serve s1')
  command.action(async (id: string, options: ServeOptions) => {
    const changed = await withControl(options, control => serve(control, id, options))
    if (options.json) printJson({ set: id, changed })
    else print(changed ? `Set ${id} serves, unchecked.` : `Set ${id} is already serving.`)
  })
}

async function serve(control: ClusterControl, id: string, options: ServeOptions): Promise<boolean> {
  const set = clusterStatus(await sampleOf(control)).sets.find(set => set.id === id)
  if (set === undefined) throw new RingsetError('SET_UNKNOWN', `there is no set ${id}`)
  const { state, router } = set
  if (state === 'active' || state === 'draining') return false
  if (state !== 'waiting' || router.leader === null) {
    const remedy = 'Run `ringset doctor` for the cause.'
    throw new RingsetError('SET_UNAVAILABLE', `set ${id} is not waiting, but ${state}`, { remedy })
  }
  await mustConfirm(
    options,
    `Set ${id} will serve without a check. If its data directories are an old copy, it admits banned users and assigns msgids a second time, until the arbiters or another set stop it.`
  )
  await control.node(router.leader).calls.serveUnchecked({ set: id })
  return true
}
