import { hostPort, version } from '@ringset/base'
import { type ClusterConfig, installed, type NodeConfig, storePorts } from '@ringset/control/config'
import { hostOf } from '@ringset/protocol'
import { turnPort } from './coturn.ts'
import type { Setup } from './deploy-folder.ts'
import { monitoringPorts } from './monitoring.ts'
import { foreignFiles, writtenFolders } from './named-files.ts'
import { listenPorts, monitorUrl, upstreamPorts } from './nginx.ts'
import { storeCommand, storeParts } from './seaweedfs.ts'
import { quoted, render } from './templates.ts'

/** @param index the node's index on its machine. */
export const unitOf = ({ id }: NodeConfig, index: number): string =>
  index === 0 ? 'ringset.service' : `ringset-node-${id}.service`

/** The systemd units of a machine and the script that installs them, by file name. */
export function serviceFiles(
  config: ClusterConfig,
  setup: Setup,
  host: string,
  nginx: string
): Record<string, string> {
  const nodes = config.nodes.filter(node => node.host === host)
  const folders = writtenFolders(config)
  const hardening = render('hardening.conf').trim()
  // The leading hyphen lets a node start even if the directory is not mounted.
  const writable = folders.map(
    ({ path }) => `ReadWritePaths=${JSON.stringify(`-${path}`).replaceAll('%', '%%')}\n`
  )
  const ofNodes = { hardening: writable.join('') + hardening }
  const units: Record<string, string> = {}
  const add = (values: Record<string, string>, ...names: string[]): void => {
    for (const name of names) units[name] = render(name, values)
  }
  for (const [i, node] of nodes.entries()) {
    units[unitOf(node, i)] = render('ringset.service', { ...ofNodes, node: node.id })
  }
  add({ units: nodes.map(unitOf).join(' ') }, 'ringset.target')
  add({ hardening }, 'ringset-proxy.service', 'ringset-exporter.service')
  const linkWatch = linkWatchFile(config, host, nginx)
  if (linkWatch) add({ hardening }, 'ringset-link-watch.service')
  if (setup.coturn) add({ hardening }, 'ringset-turn.service', 'ringset-turn-filter.service')
  if (setup.acme) add({ hardening }, 'ringset-certificate.timer', 'ringset-certificate.service')
  for (const part of setup.seaweedfs?.includes(host) ? storeParts : []) {
    units[`ringset-store-${part}.service`] = render('ringset-store.service', {
      part,
      command: storeCommand(part),
      hardening
    })
  }
  if (config.backup.to && nodes.length > 0)
    add(ofNodes, 'ringset-backup.timer', 'ringset-backup.service')

  const checks = [
    ...foreignFiles(config).map(({ path, field }) => `readable ${quoted(path)} ${quoted(field)}`),
    ...folders.map(({ path, field }) => `writable ${quoted(path)} ${quoted(field)}`)
  ]
  const awaits = [
    `await ringset-proxy.service ${listenPorts(nginx).join(' ')} ${monitoringPorts.proxy}`,
    ...(setup.coturn ? [`await ringset-turn.service ${turnPort}`] : []),
    // Wait for the control port, which a node opens last.
    ...nodes.map((node, i) => `await ${unitOf(node, i)} ${node.controlPort}`)
  ]
  const names = Object.keys(units)
  const script = render('install.sh', {
    functions: render('functions.sh').trim(),
    checks: checks.join('\n'),
    ownFolders: config.backup.to?.startsWith(`${installed.data}/`) ? quoted(config.backup.to) : '',
    units: names.join(' '),
    enabled: names.filter(name => units[name]!.includes('[Install]')).join(' '),
    awaits: awaits.join('\n'),
    ...storePorts
  })
  return { ...units, ...linkWatch, 'install.sh': script }
}

/** Undefined if there is no other machine, or no local node to ask. */
function linkWatchFile({ nodes }: ClusterConfig, host: string, nginx: string) {
  const [url] = nodes.filter(node => node.host === host).flatMap(node => monitorUrl(node) ?? [])
  const others = nodes.filter(node => node.host !== host)
  if (url === undefined || others.length === 0) return undefined
  const hosts = new Set(others.map(node => hostOf(hostPort(node.host, node.peerPort))))
  const script = render('monitoring/link-watch.sh', {
    monitorUrl: url,
    hosts: [...hosts].join(' '),
    ports: upstreamPorts(nginx)
      .map(port => `dport = :${port}`)
      .join(' or ')
  })
  return { 'monitoring/link-watch.sh': script }
}

/** @param hasEnvironment whether the deployment has `secrets/environment`. */
export function composeFile(
  config: ClusterConfig,
  nodes: readonly NodeConfig[],
  hasEnvironment: boolean
): string {
  const services = nodes.flatMap(({ id, monitorPort }, i) => {
    const probe = `fetch('http://127.0.0.1:${monitorPort}/readyz').then(r => process.exit(+!r.ok))`
    return [
      `  ${id}:`,
      '    <<: *node',
      // The nodes share one image, which is built once.
      i === 0 ? '    build: { context: ., dockerfile: Containerfile }' : '    pull_policy: never',
      `    command: [node, run, "${id}", --config, ${installed.config}]`,
      ...(monitorPort === undefined
        ? []
        : [`    healthcheck: { test: [CMD, node, -e, "${probe}"] }`])
    ]
  })
  if (config.backup.to !== undefined) {
    const command = `    command: [backup, run, --every, 24h, --config, ${installed.config}]`
    services.push('  backup:', '    <<: *node', '    pull_policy: never', command)
  }
  const volumes = new Set([
    `data:${installed.data}`,
    ...writtenFolders(config).map(({ path }) => `${path}:${path}`),
    ...foreignFiles(config).map(({ path }) => `${path}:${path}:ro`)
  ])
  // Escape dollar signs, which Compose would treat as variables.
  const lineOf = (volume: string) => `    - ${JSON.stringify(volume.replaceAll('$', () => '$$'))}`
  return render('compose.yaml', {
    version,
    exporterPort: monitoringPorts.exporter,
    environmentFiles: hasEnvironment ? 'secrets/environment' : '',
    volumes: [...volumes].map(lineOf).join('\n'),
    services: services.join('\n')
  })
}
