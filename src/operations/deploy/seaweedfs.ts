import { isIP } from 'node:net'
import { basename, join } from 'node:path'
import { hostPort } from '@ringset/base'
import {
  type ClusterConfig,
  installed,
  machinesOf,
  readKeyFile,
  type StoreAccess,
  storeDataCentres,
  storePorts
} from '@ringset/control/config'
import { pathsOf } from './deploy-folder.ts'
import { keptAuthority } from './kept-authority.ts'
import { quoted, render } from './templates.ts'

/**
 * The components run as separate processes, because `weed server` 4.18 mistakes the same port on
 * another machine for its own.
 */
export const storeParts = ['master', 'volume', 'filer']
export const bucket = 'ringset-files'
/** The name of the store's key file in `secrets`. */
export const storeKeyName = basename(installed.storeKey)

/** The command line for a component's systemd unit. */
export function storeCommand(part: string): string {
  const { store } = installed
  return part === 'filer'
    ? `/bin/sh ${store}/filer.sh`
    : `/usr/bin/env weed -logtostderr -config_dir=${store} ${part} -options=${store}/${part}.options`
}

/**
 * Generates a machine's store files. The store needs a dedicated CA, because it accepts any
 * certificate from its CA, and relays hold certificates from the cluster's CA.
 */
export async function storeFiles(
  directory: string,
  config: ClusterConfig,
  hosts: readonly string[],
  host: string
): Promise<Record<string, string>> {
  const paths = pathsOf(directory)
  const authority = await keptAuthority(join(paths.store, 'authority.pem'))
  const ofNodes = await authority.issue(join(paths.store, 'nodes.pem'), {
    role: 'backend',
    name: 'nodes'
  })
  const access: StoreAccess = {
    hosts: [...hosts],
    ports: { master: storePorts.master, volume: storePorts.volume, filer: storePorts.s3 },
    authority: authority.certificate,
    credential: ofNodes
  }
  const ofClients = {
    'proxy/store-ca.pem': authority.certificate,
    [`secrets/${basename(installed.storeAccess)}`]: JSON.stringify(access)
  }
  if (!hosts.includes(host)) return ofClients
  const own = await authority.issue(join(paths.store, `host-${host}.pem`), {
    role: 'node',
    name: 'store',
    hosts: [host, '127.0.0.1']
  })
  const [accessKey, secretKey] = readKeyFile(join(paths.otherSecrets, storeKeyName)).split(/\s+/)
  const actions = ['Read', 'Write', 'List'].map(action => `${action}:${bucket}`)
  const identities = [{ name: 'ringset', credentials: [{ accessKey, secretKey }], actions }]
  const listenHost = isIP(host) === 6 ? '::' : '0.0.0.0'
  const values = {
    host,
    place: storeDataCentres(machinesOf(config), hosts)[hosts.indexOf(host)]!.replaceAll(':', '-'),
    listenHost,
    peers: hosts.map(host => hostPort(host, storePorts.master)),
    filerPort: storePorts.filer,
    otherFilers: hosts
      .filter(other => other !== host)
      .map(other => quoted(hostPort(other, storePorts.filer)))
      .join(' ')
  }
  const names = [
    'filer.sh',
    'filer.toml',
    'master.toml',
    ...storeParts.map(part => `${part}.options`)
  ]
  return {
    ...ofClients,
    'store/ca.pem': authority.certificate,
    'store/own.pem': own,
    'store/s3.json': JSON.stringify({ identities }),
    ...Object.fromEntries(names.map(name => [`store/${name}`, render(`store/${name}`, values)])),
    'store/security.toml': securityFile()
  }
}

/** Mutual TLS on all ports except the S3 port, which checks signatures. */
function securityFile(): string {
  const own = `"${installed.store}/own.pem"`
  const ca = `ca = "${installed.store}/ca.pem"`
  const parts = ['master', 'volume', 'filer', 'client']
  const sections = ['grpc.s3', ...parts.flatMap(part => [`grpc.${part}`, `https.${part}`])]
  const texts = sections.map(
    name => `[${name}]\nenabled = true\ncert = ${own}\nkey = ${own}\n${ca}\n`
  )
  return [`[grpc]\n${ca}\n`, ...texts].join('\n')
}
