import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { RingsetError } from '@ringset/base'
import { type ClusterConfig, checkConfigText, installed, portsOf } from '@ringset/control/config'

const shownMax = 3
/** The port offsets to try, smallest first, to stay close to the configured ports. */
const offsets = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000]

interface Port {
  readonly host: string
  readonly port: number
  /** The configuration field that defines the port. */
  readonly field: string
  readonly node: string
}

/**
 * Throws ALREADY_RUNNING if another process uses ports of the configuration, and suggests others.
 * @param file the path of the configuration file in the data directory.
 */
export async function refuseUsedPorts({ nodes }: ClusterConfig, file: string): Promise<void> {
  const all = nodes.flatMap(node =>
    portsOf(node).map(
      ({ port, path, host = node.host }): Port => ({
        host,
        port,
        node: node.id,
        field: String(path.at(-1))
      })
    )
  )
  const checked = await Promise.all(all.map(async port => ((await isUsed(port)) ? [port] : [])))
  const used = checked.flat()
  if (used.length === 0) return
  const shown = used.slice(0, shownMax).map(({ port, field, node }) => {
    return `${port} (\`${field}\` of node ${node})`
  })
  const more = used.length > shownMax ? ` and ${used.length - shownMax} more` : ''
  const offset = await freeOffset(used, new Set(all.map(({ port }) => port)))
  const others = used.length === 1 ? `${used[0]!.port + offset} is` : `those ${offset} higher are`
  const hint = offset === 0 ? '' : `; ${others} free`
  const text = `ports in use: ${shown.join(', ')}${more}. To use others, change ${file}, or the file that you specify with -c${hint}`
  throw new RingsetError('ALREADY_RUNNING', text, { port: used[0]!.port })
}

/**
 * Throws DEPLOYED if a deployment on this machine has ports of the configuration. They are free
 * while its nodes are down, but the nodes could then not start again.
 */
export function refuseDeployedPorts(config: ClusterConfig, deployedFile = installed.config): void {
  let text: string
  try {
    text = readFileSync(deployedFile, 'utf8')
  } catch {
    return
  }
  const portsIn = (of?: ClusterConfig) => (of?.nodes ?? []).flatMap(portsOf).map(({ port }) => port)
  const deployed = portsIn(checkConfigText(text).config)
  const port = portsIn(config).find(one => deployed.includes(one))
  if (port === undefined) return
  const remedy =
    'To start the deployment, run `systemctl start ringset.target`. For a separate cluster, add `--free-ports`.'
  throw new RingsetError('DEPLOYED', `port ${port} belongs to the deployment on this machine`, {
    remedy
  })
}

/** An offset that shifts all these ports to free ones; 0 if none was found. */
async function freeOffset(used: readonly Port[], taken: ReadonlySet<number>): Promise<number> {
  for (const offset of offsets) {
    const raised = used.map(port => ({ ...port, port: port.port + offset }))
    if (raised.some(({ port }) => port > 65_535 || taken.has(port))) continue
    const states = await Promise.all(raised.map(isUsed))
    if (!states.includes(true)) return offset
  }
  return 0
}

/**
 * Whether a port is in use. Other errors, such as a non-local host, are left for the node to
 * report.
 */
export function isUsed({ host, port }: Pick<Port, 'host' | 'port'>): Promise<boolean> {
  return new Promise(resolve => {
    const server = createServer()
    server.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRINUSE'))
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(false)))
  })
}
