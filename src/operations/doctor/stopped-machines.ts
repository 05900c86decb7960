/*
 * What `doctor` can find out about a deployment when no node responds. It asks each machine's
 * operating system instead: the state of the units, the free disk space, and the last error.
 */

import { RingsetError, shellWord } from '@ringset/base'
import { type ClusterConfig, installed, type NodeConfig } from '@ringset/control/config'
import type { Finding } from '@ringset/control/health'
import { unitOf } from '../deploy/units.ts'
import { fail } from './finding.ts'
import { diskSpace } from './machine-checks.ts'

/** Runs a script as root on a machine, and returns its output. Throws MACHINE_FAILED. */
export type RunScript = (host: string, script: string) => Promise<string>

const logLines = 200
const errorCharsMax = 400

/**
 * Inspects machines concurrently.
 * @param start the command that starts the nodes.
 */
export async function inspectMachines(
  config: ClusterConfig,
  hosts: readonly string[],
  run: RunScript,
  start: string
): Promise<Finding[]> {
  const inspect = async (host: string): Promise<Finding[]> => {
    const nodes = config.nodes.filter(node => node.host === host)
    const output = await run(host, scriptFor(nodes))
    const [disk = '', ...units] = output.split(/^=unit /m)
    const freeKiB = Number(/^\S+\s+\d+\s+\d+\s+(\d+)\s+\d+%/m.exec(disk)?.[1] ?? Number.NaN)
    const root = `${host}:${installed.data}`
    return [
      Number.isNaN(freeKiB)
        ? fail('disks', `${root} is missing`, 'mount its disk before you start the nodes')
        : diskSpace({ root }, config, 1024 * freeKiB),
      ...nodes.map((node, i) => unitFinding(node, unitOf(node, i), units[i] ?? '', start))
    ]
  }
  const unreachable = (host: string, error: unknown): Finding[] => {
    if (!(error instanceof RingsetError)) throw error
    const remedy =
      'check that it is switched on, or choose the ssh command with --ssh; if it is lost, see docs/operate/lost-server.md'
    return [
      fail('machines', `cannot inspect ${error.message.replaceAll('\n', ' ') || host}`, remedy)
    ]
  }
  const found = hosts.map(host => inspect(host).catch(error => unreachable(host, error)))
  return (await Promise.all(found)).flat()
}

function scriptFor(nodes: readonly NodeConfig[]): string {
  const units = nodes
    .map(unitOf)
    .map(
      unit =>
        `echo "=unit $(systemctl is-active ${unit})"; journalctl -q -o cat -n ${logLines} --unit=${unit}`
    )
  return ['set +e', `df -Pk ${installed.data}`, ...units, 'true'].join('\n')
}

/** @param output the unit's state, followed by the last lines of its log. */
function unitFinding({ id, host }: NodeConfig, unit: string, output: string, start: string) {
  const [state, ...log] = output.split('\n')
  const error = lastError(log)
  const text = `${unit} of node ${id} on ${host} is ${state || 'unknown'}${error ? `; its last error: ${error}` : ''}`
  const read = `\`journalctl -u ${shellWord(unit)}\` on ${host}`
  // A node that waits for its disk is active too.
  if (state === 'active' && !output.trimEnd().split('\n').at(-1)!.includes('waiting_for_disk')) {
    return fail(
      'units',
      text,
      `check the firewall and the network to its control port, and ${read}`
    )
  }
  const remedy = error
    ? `correct this error (see ${read}), and run \`${start}\``
    : `run \`${start}\``
  return fail('units', text, remedy)
}

/** The last error among log lines since the node's last successful start, shortened to fit. */
function lastError(lines: readonly string[]): string | undefined {
  const startedAt = lines.findLastIndex(line => line.includes('"event":"node_started"'))
  return lines
    .slice(startedAt + 1)
    .findLast(line =>
      /^(error |FATAL ERROR)|"level":"error"|Main process exited, code=(killed|dumped)|Failed at step/.test(
        line
      )
    )
    ?.slice(0, errorCharsMax)
}
