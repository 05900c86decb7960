import { rmSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import { installed, readYaml, replaceAdvice } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { clusterStatus, listedSets } from '@ringset/control/status'
import { readDeployment } from '../deploy/deploy.ts'
import { changeSetup, hostsOf, pathsOf, readSetup, write } from '../deploy/deploy-folder.ts'
import { edited } from '../deploy/edits.ts'
import { storeParts } from '../deploy/seaweedfs.ts'
import { addStore } from '../deploy/store-choice.ts'
import { quoted } from '../deploy/templates.ts'
import { continuationOf } from '../doctor/deployment-checks.ts'
import { ReplicaOperator } from '../operators/replica-operator.ts'
import { TransferOperator } from '../operators/transfer-operator.ts'
import { confirmMaintenanceLease } from '../roll/maintenance-lease.ts'
import { Roll } from '../roll/roll.ts'
import { retireMachine } from '../roll/stops.ts'
import { installedSources, mustConsent, mustKeepGuarantees } from './consent.ts'
import { applyCertificate, planDomain } from './domain.ts'
import { awaitNodes, installAll, leftovers, prepareInstall, uninstall } from './install.ts'
import { checkAllFiles } from './move-files.ts'
import { type Placement, replicasOf } from './placement.ts'
import { type Plan, planChange, planSetNodes, type Request, type Step } from './plan.ts'
import { runOnMachine } from './repositories.ts'
import { asNodeUser } from './shell.ts'
import { persist, type Site, withNodes } from './site.ts'
import { eraseStore, replicate } from './store.ts'
import { mustBeFit, mustKeepDomain, surveyOwn, warnAboutSizes } from './survey.ts'

/**
 * A plan and its progress. It is stored in change.json from the first step to the last. It cannot
 * be recomputed, because its steps change the configuration from which it was derived.
 */
export interface Change extends Plan {
  /** The command that resumes the change. */
  readonly command: string
  /** The number of completed steps. */
  readonly done: number
  readonly hasBegun: boolean
}

/**
 * Returns the unfinished change for this request, or plans a new change. Makes no changes. Throws
 * USAGE.
 * @param abandons if true, ignores an unfinished change and plans from the current configuration.
 * @param absent the result of `removedReplicas`.
 */
export async function openChange(
  directory: string,
  request: Request,
  command: string,
  abandons: boolean,
  absent?: Placement['moved']
): Promise<Change> {
  const open = abandons ? undefined : unfinishedChange(directory, request)
  if (open !== undefined) return open
  const plan = await plannerOf(request)(directory, request, absent)
  return { ...plan, command, done: 0, hasBegun: false }
}

/** Throws USAGE if the unfinished change belongs to another request. */
function unfinishedChange(directory: string, request: Request): Change | undefined {
  const text = textOf(pathsOf(directory).change)
  if (text === undefined) return undefined
  const open: Change = JSON.parse(text)
  // The store may be omitted in a retry.
  const repeated = { ...request, store: request.store ?? open.request.store }
  if (JSON.stringify(repeated) === JSON.stringify(open.request)) return open
  throw new RingsetError(
    'USAGE',
    `another change is unfinished: retry \`${continuationOf(open.command)}\`, or add --abandon`
  )
}

function plannerOf({ domain, addSet, removeSet }: Request) {
  if (domain) return planDomain
  return addSet || removeSet ? planSetNodes : planChange
}

/** The replicas in the configuration that were removed from their groups by hand. */
export function removedReplicas(site: Site, lost: readonly string[]): Promise<Placement['moved']> {
  return withNodes(site, lost, async (control, { nodes }) => {
    const { arbiter, sets } = clusterStatus(await control.sample())
    return replicasOf(nodes).filter(({ group, replica }) => {
      const view = group === '' ? arbiter : sets.find(({ id }) => id === group)?.router
      return view?.replicas.some(({ id, role }) => id === replica && role === 'removed')
    })
  })
}

/** The request of the unfinished change, if there is one. */
export function openRequest(directory: string): Request | undefined {
  const text = textOf(pathsOf(directory).change)
  return text === undefined ? undefined : (JSON.parse(text) as Change).request
}

/** Runs the remaining steps. After an error or a crash, `openChange` finds the progress. */
export async function runChange(
  site: Site,
  change: Change,
  onStep: (index: number) => void
): Promise<void> {
  const path = pathsOf(site.directory).change
  if (!change.hasBegun) mustConsent(site, change.weakened ?? [])
  const lost = await lostMachines(site, change)
  if (!change.hasBegun) await checkMachines(site, change)
  // These copies make the change visible to `deploy pull` and to `status` on a machine.
  const share = async (script: string, text?: string): Promise<void> => {
    for (const host of change.hosts)
      await site.shell(host, `[ ! -d /etc/ringset ] || { ${script}; }`, text)
  }
  for (let done = change.done; done < change.steps.length; done++) {
    await confirmMaintenanceLease()
    const text = `${JSON.stringify({ ...change, done, hasBegun: true }, null, 2)}\n`
    write(path, text)
    await share(
      `umask 022; cat >${installed.change}.new; mv ${installed.change}.new ${installed.change}`,
      text
    )
    onStep(done)
    await runStep({ ...site, ...change, lost }, change.steps[done]!)
  }
  await share(`rm -f ${installed.change}`)
  rmSync(path, { force: true })
}

/**
 * Throws DEPLOYMENT_DIFFERS if the folder is older than any remaining machine. A change also
 * installs the operator's edits, so this throws the errors of `mustKeepGuarantees` too.
 * @param abandons see `openChange`.
 */
export async function mustBeCurrent(site: Site, request: Request, abandons = false): Promise<void> {
  // Check this first, because the unfinished change may be replacing an unresponsive machine.
  if (!abandons) unfinishedChange(site.directory, request)
  const { remove, domain } = request
  const { config, setup } = readDeployment(site.directory)
  if (hostsOf(config).every(host => remove.includes(host))) await mustHaveSurvivor(site)
  const surveys = await surveyOwn(
    site,
    hostsOf(config, setup).filter(host => !remove.includes(host))
  ).catch(error => explainLoss(site, error))
  if (domain === undefined) mustKeepDomain(site, surveys)
  await mustKeepGuarantees(site, installedSources(surveys))
}

/** Rethrows the failure of a machine. If its nodes are silent too, the remedy is to replace it. */
async function explainLoss(site: Site, error: RingsetError): Promise<never> {
  if (error.code !== 'MACHINE_FAILED') throw error
  const lost = await withNodes(site, [], async (control, config) => {
    const { nodes } = await control.sample()
    const running = config.nodes.filter(({ id }) => nodes.some(it => it.id === id && it.status))
    const silent = hostsOf(config).filter(host => running.every(node => node.host !== host))
    return running.length > 0 ? silent : []
  })
  if (!lost.includes(`${error.facts.host}`)) throw error
  const remedy = `No node responds on ${lost.join(', ')} either, and a change needs all machines. Start them first; ${replaceAdvice(lost)}.`
  throw new RingsetError(error.code, error.message, { ...error.facts, remedy }, error)
}

/** New machines copy their data from running machines. Throws USAGE if no machine is running. */
async function mustHaveSurvivor(site: Site): Promise<void> {
  const { nodes } = await withNodes(site, [], control => control.sample())
  if (nodes.some(({ status }) => status !== undefined)) return
  const text =
    'no machine is responding, so there is no data to copy. If they are lost, run `ringset restore latest --hosts NEW`: see docs/operate/lost-server.md'
  throw new RingsetError('USAGE', text)
}

async function checkMachines(site: Site, { hosts, storeHosts }: Change): Promise<void> {
  const { config, setup } = readDeployment(site.directory)
  const surveys = await surveyOwn(site, hosts)
  const used = surveys.find(
    ({ host, data }) => data !== '' && !hostsOf(config, setup).includes(host)
  )
  if (used !== undefined) {
    const text = `${used.host} is new, so it must have no data in ${used.data.trim().replace('\n', ' and ')}`
    throw new RingsetError('MACHINE_UNFIT', text)
  }
  mustBeFit(site, surveys, storeHosts)
  warnAboutSizes(
    site,
    surveys.filter(({ data }) => data === '')
  )
}

/**
 * The departing machines that are not responding. A change starts only if all others are healthy.
 */
function lostMachines(
  site: Site,
  { request: { remove, store }, hasBegun }: Change
): Promise<string[]> {
  return withNodes(site, [], async (control, config) => {
    let sample = await control.sample()
    // Sample again, because a busy node may miss the first request, which includes the handshake.
    if (sample.nodes.some(({ status }) => status === undefined)) sample = await control.sample()
    const silent = config.nodes.filter(
      ({ id }) => !sample.nodes.some(node => node.id === id && node.status)
    )
    const lost = remove.filter(host =>
      config.nodes.every(node => node.host !== host || silent.includes(node))
    )
    if (hasBegun) return lost
    // A store change needs every node to respond, because moving the files restarts them all.
    const needed = silent.find(({ host }) => store !== undefined || !remove.includes(host))
    if (needed !== undefined) {
      const text = `node ${needed.id} on ${needed.host} is not responding: first start it, or replace that machine`
      throw new RingsetError('UNREACHABLE', text)
    }
    const status = clusterStatus(sample)
    if (
      [status.arbiter, ...listedSets(status).map(({ router }) => router)].some(
        ({ leader }) => leader === null
      )
    ) {
      throw new RingsetError('NO_LEADER', 'a Raft group has no leader: see `ringset doctor`')
    }
    return lost
  })
}

type Run = Site & Plan & { readonly lost: readonly string[] }

async function runStep(run: Run, step: Step): Promise<void> {
  const { directory, request, lost } = run
  switch (step.do) {
    case 'configure': {
      const path = pathsOf(directory).config
      if (step.edit.files) addStore(directory, request.store!, run.storeHosts)
      if (request.domain) await applyCertificate(directory, request.domain)
      changeSetup(directory, step.setup)
      write(path, edited(readYaml(path), step.edit))
      const prepared = await prepareInstall(run, lost)
      await installAll(run, prepared, request.domain !== undefined, step.joiner)
      return awaitNodes(run, lost)
    }
    case 'copy':
    case 'finish': {
      const options = `--config ${installed.config} --data ${installed.data}${step.do === 'finish' ? ' --finish' : ''}`
      const script = `${asNodeUser} deploy files copy ${quoted(step.folder)} ${options}`
      return run.onProgress((await run.shell(step.host, script)).trim())
    }
    case 'join':
      return join(run)
    case 'leave':
      return leave(run, step.moved ?? [])
    case 'erase':
      return erase(run, step)
    case 'stop-store':
      // Replicate first, because the machine may have the only copy of a file.
      if (await hasWholeStore(run, step.host)) await replicate(run, readSetup(directory).seaweedfs!)
      await confirmMaintenanceLease()
      return void (await run.shell(step.host, `systemctl stop ${storeUnits}`))
    case 'erase-store':
      return eraseStore(run, step.host)
    case 'backup':
      return backUp(run)
    case 'stop':
      return stop(run)
    case 'replicate':
      return replicate(
        run,
        readSetup(directory).seaweedfs!.filter(host => run.storeHosts.includes(host))
      )
    case 'roll':
      return roll(run)
    case 'verify':
      return withNodes(run, [], control => persist(run, () => checkAllFiles(control)))
  }
}

/** Add all learners first, because a group with two voters needs both for a quorum. */
function join(run: Run): Promise<void> {
  return withNodes(run, run.lost, async (control, { nodes }) => {
    const operator = new ReplicaOperator(control)
    const joiners = replicasOf(nodes).filter(({ joins, host }) => joins && run.hosts.includes(host))
    for (const { group, node, replica } of joiners) {
      await persist(run, async () => {
        const { arbiter, sets } = clusterStatus(await control.sample())
        const view = sets.find(({ id }) => id === group)?.router ?? arbiter
        if (view.replicas.some(({ id, voter }) => id === replica && voter)) return
        // Skip the zone check, which would refuse a second voter. The plan has spread the replicas.
        await operator.add(group, node, true)
      })
    }
    for (const { group, replica } of joiners)
      await persist(run, () => operator.promote(group, replica, true))
  })
}

function leave(run: Run, moved: Placement['moved']): Promise<void> {
  return withNodes(run, run.lost, async (control, { nodes }) => {
    const operator = new ReplicaOperator(control)
    for (const { group, replica, host, node } of replicasOf(nodes)) {
      const moves = moved.some(one => one.node === node && one.group === group)
      if (run.hosts.includes(host) && !moves) continue
      await persist(run, () =>
        operator.remove(group, replica).catch(error => {
          if (error.code !== 'REPLICA_UNKNOWN') throw error
        })
      )
    }
  })
}

function erase(run: Run, { replicas }: Extract<Step, { do: 'erase' }>): Promise<void> {
  return withNodes(run, [], async (control, { nodes }) => {
    for (const { node, host, group: set } of replicas) {
      if (nodes.some(({ id }) => id === node))
        await persist(run, () => control.node(node).calls.eraseReplica({ set }))
      else await run.shell(host, `rm -rf ${quoted(`${installed.data}/nodes/${node}`)}`)
    }
  })
}

const storeUnits = storeParts.map(part => `ringset-store-${part}.service`).join(' ')

/**
 * Whether the SeaweedFS volume server is running on a machine. It may already be stopped if the
 * step that stops it is being retried.
 */
async function hasWholeStore({ shell }: Run, host: string): Promise<boolean> {
  return (
    (await shell(
      host,
      `! systemctl is-active --quiet ringset-store-volume.service || echo yes`
    )) !== ''
  )
}

/**
 * A failed backup is only a warning, so that the change still completes. `doctor` reports it until
 * the next backup.
 */
async function backUp(run: Run): Promise<void> {
  await runOnMachine(run, []).catch(({ message }: Error) => run.onWarning(message))
}

function stop(run: Run): Promise<void> {
  return withNodes(run, run.lost, async (control, { nodes }) => {
    const { seaweedfs = [] } = readSetup(run.directory)
    for (const host of run.request.remove) {
      if (run.lost.includes(host)) {
        // Verify the machine first, because its hostname may resolve to another deployment by now.
        await surveyOwn(run, [host])
          .then(() => uninstall(run, host, leftovers.keys))
          .catch(() =>
            run.onWarning(
              `${host} cannot be reached. It holds the cluster's keys and must not be restarted`
            )
          )
        continue
      }
      // Replicate first, because the machine may have the only copy of a file.
      if (seaweedfs.includes(host)) await replicate(run, seaweedfs)
      const ids = nodes.flatMap(node => (node.host === host ? node.id : []))
      await retireMachine(control, ids, () => uninstall(run, host, leftovers.keys))
    }
  })
}

function roll(run: Run): Promise<void> {
  return withNodes(run, [], async (control, config) => {
    // Undrain any gateways that an interrupted restart has left drained.
    const gateways = listedSets(clusterStatus(await control.sample())).flatMap(
      ({ transfers }) => transfers
    )
    for (const { id, state } of gateways) {
      if (state === 'draining') await new TransferOperator(control).undrain(id)
    }
    const work = new Roll(
      { control, config, hasSettings: true },
      {
        mayPause: true,
        timeoutMs: run.timeoutMs,
        onProgress: ({ node }) => run.onProgress(`restarting ${node}`),
        onNode: () => {}
      }
    )
    await persist(run, () => work.check())
    await work.run()
  })
}
