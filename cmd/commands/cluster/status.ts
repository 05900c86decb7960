import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { dataFolder } from '@ringset/control/config'
import { checksOf, clusterChecks, healthOf, printable, sentence } from '@ringset/control/health'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import { nodeFeatures } from '@ringset/features/node'
import { toolFeatures } from '@ringset/features/tools'
import { type ClusterOptions, sampleOf, withCluster, withControl } from '@ringset/operations/cli'
import { deploymentChecks, machineFaults, publicReach } from '@ringset/operations/doctor'
import { exitCodes, print, printJson } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { pictureOf } from '../../output/rates.ts'
import { statusLines } from '../../output/status-lines.ts'

/** The time allowed for an election, or for a new leader to reach its followers. */
const settleMs = 1_000

/**
 * Also loads the views that features add.
 * @command status: show the state of the cluster
 * @order 30
 * @json status: `{problems, warnings, publicUrl, cluster, clusterId, mode, epoch, clusterVersion,
 * arbiter: {leader, term, commit, replicas}, sets: [{id, state, home, isAway, slots, users,
 * sessions, appends, leaving, outboxes: [{to, waiting}], router: {leader, term, commit, joint,
 * replicas: [{id, node, role, voter, match, applied}], comparison: {running, last, lastDiffering,
 * isOverdue}}, transfers: [{id, node, state, connections, addresses, sends, acks, pushes}],
 * logics: [{id, node, state, requests}]}], moves: [{slot, from, to, epoch}], relays: [{id,
 * addresses, linked, unlinked, connections}], nodes: [{id, zone, state, pid, version, epoch,
 * uptimeMs, rssBytes, cpuMicros, eventLoopP99Ms, roles, controlAddress}]}`. With `--daily`:
 * `{days: [{date, dailyActiveUsers, weeklyActiveUsers, monthlyActiveUsers, newUsers, messages,
 * peakConnections, databaseBytes, fileBytes, isPartial}], activeUsersError, sets, isPartial}`
 */
export async function configureStatus(command: Command): Promise<void> {
  const views = await Promise.all(toolFeatures.flatMap(feature => feature.statusView?.() ?? []))
  for (const view of views) view.addOptions(command)
  const examples = views.flatMap(view => view.examples)
  withCluster(command, 'ringset status', 'ringset status --json', ...examples)
  command.action(async (options: ClusterOptions) => {
    for (const view of views) if (await view.show(command)) return
    await status(options)
  })
}

async function status(options: ClusterOptions): Promise<void> {
  const folder = dataFolder(options.data)
  const faultsHere = (sample?: ClusterSample) =>
    options.connect ? [] : machineFaults(folder, sample)
  const sample = await withControl(options, settledSample).catch(error => {
    const [fault] = faultsHere()
    if (fault === undefined || !(error instanceof RingsetError)) throw error
    const facts = { ...error.facts, remedy: sentence(fault.remedy) }
    throw new RingsetError(error.code, `${error.message}: ${fault.text}`, facts, error)
  })
  const probed = [
    ...faultsHere(sample),
    ...(await publicReach(sample)),
    ...deploymentChecks(folder, sample)
  ]
  const health = healthOf(sample, checksOf(nodeFeatures), probed)
  const picture = { ...pictureOf(sample), health }
  if (health.problems.length > 0) process.exitCode = exitCodes.degraded
  if (options.json)
    printJson({ ...picture.status, ...health, findings: health.findings.map(printable) })
  else for (const line of statusLines(picture, false)) print(line)
}

/** Samples the cluster. If all nodes are responding, a problem is reported only if it persists. */
async function settledSample(control: ClusterControl): Promise<ClusterSample> {
  const sample = await sampleOf(control)
  const silent = sample.nodes.some(({ status }) => status === undefined)
  if (silent || healthOf(sample, clusterChecks).problems.length === 0) return sample
  await pause(settleMs)
  return sampleOf(control)
}
