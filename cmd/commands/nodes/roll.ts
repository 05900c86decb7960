import { RingsetError, version } from '@ringset/base'
import { clusterStatus } from '@ringset/control/status'
import { inMaintenance, sampleOf, withCluster } from '@ringset/operations/cli'
import { runsThisProgram } from '@ringset/operations/roll'
import type { Command } from 'commander'
import {
  atTarget,
  type RestartOptions,
  RollingRestart,
  type Target,
  withRestartOptions
} from '../machines/rolling-restart.ts'

/**
 * @command node restart: restart some or all nodes, one at a time
 * @order 40
 * @json node restart: `{nodes: [{id, ms, versionBefore, version}], left, seconds, acked, lost,
 * duplicated, errors, longestGapMs, findings, effect, clusterVersion}`; with `--dry-run`:
 * `{changes, left, pauseMs, interruptions}`
 */
export function configureRoll(command: Command): void {
  withCluster(
    withRestartOptions(command.argument('[ids...]', 'the nodes (default: all)')),
    'ringset node restart',
    'ringset node restart s1-a',
    'ringset node restart --hosts a.example.com',
    'ringset node restart --connect m1:7011,m2:7011 --credential ./credential',
    `ringset node restart --exec 'kubectl delete pod \${RINGSET_HOST%%.*}'`
  )
  command.action((ids: string[], options: RestartOptions) =>
    atTarget(command, target =>
      target.exclusively(() =>
        inMaintenance(target.control, 'a rolling restart', options, () =>
          roll(target, ids, options)
        )
      )
    )
  )
}

async function roll(
  target: Target,
  ids: readonly string[],
  options: RestartOptions
): Promise<void> {
  const sample = await sampleOf(target.control)
  const restart = new RollingRestart(target, sample, options)
  const { left } = restart.roll
  const unknown = ids.find(id => !left.includes(id))
  if (unknown !== undefined) {
    throw new RingsetError(
      'NODE_UNKNOWN',
      `unknown node ${unknown}; the nodes are ${left.join(', ')}`
    )
  }
  if (ids.length > 0) restart.roll.keepOnly(({ id }) => ids.includes(id))
  await restart.roll.check()
  const other = clusterStatus(sample).nodes.find(
    node => restart.roll.left.includes(node.id) && !runsThisProgram(node)
  )
  if (other === undefined || options.exec) return restart.run([])
  const text = `node ${other.id} has version ${other.version}, and this command only restarts: \`ringset upgrade\` upgrades it to ${version}`
  // Nodes started by `up` would restart with this program's version.
  if (target.local) throw new RingsetError('USAGE', text)
  await restart.run([text])
}
