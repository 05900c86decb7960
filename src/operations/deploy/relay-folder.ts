import { X509Certificate } from 'node:crypto'
import { chmodSync, existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError, silentLog } from '@ringset/base'
import {
  type ClusterConfig,
  readCredential,
  relayAddresses,
  relayFiles,
  relayFileText
} from '@ringset/control/config'
import { replaceFile } from '@ringset/control/machine'
import { Pki } from '@ringset/control/pki'
import { Certificate, type CertificateFiles } from '@ringset/net'
import {
  checkGivenCertificate,
  isValidFor,
  keepValidCertificate
} from './certificates/public-certificate.ts'
import { hostOfUrl } from './deploy-folder.ts'
import { render } from './templates.ts'

export interface RelayFolderOptions {
  readonly config: ClusterConfig
  readonly id: string
  /** The folder with the certificate authority. */
  readonly data: string
  readonly folder: string
  /** The certificate for the client ports. Default: the certificate already in the folder. */
  readonly certificate?: CertificateFiles | undefined
}

/**
 * Writes or updates all files that a relay's machine needs. None of them is a cluster secret.
 * Returns warnings. Throws USAGE, CONFIG_INVALID and SECRET_MISSING.
 */
export async function writeRelayFolder(options: RelayFolderOptions): Promise<string[]> {
  const { config, id, folder } = options
  const relay = config.cluster.relays.find(relay => relay.id === id)
  if (relay === undefined) {
    const text = `add a relay with the id ${id} to \`cluster.relays\` in the configuration file`
    throw new RingsetError('USAGE', text)
  }
  const files: Record<string, string> = {
    [relayFiles.config]: relayFileText(config, relay),
    'ringset-relay.service': render('ringset-relay.service', {
      relay: id,
      hardening: render('hardening.conf').trim()
    }),
    'install.sh': render('install-relay.sh', {
      functions: render('functions.sh').trim(),
      ports: [relay.wsPort, relay.tcpPort, relay.linkPort].filter(Boolean).join(' ')
    })
  }
  const warnings: string[] = []
  const addresses = relayAddresses(relay)
  if (!relay.plaintext && addresses.length > 0) {
    const { certificate, key } = publicCertificate(options)
    Object.assign(files, { [relayFiles.certificate]: certificate, [relayFiles.key]: key })
    const parsed = new X509Certificate(certificate)
    for (const host of new Set(addresses.map(hostOfUrl))) {
      if (isValidFor(parsed, host)) continue
      warnings.push(`the certificate is not valid for ${host}`)
    }
  }
  const users = [...config.entry.networks, ...config.entry.countries, ...config.entry.rules]
  if (addresses.length > 0 && !users.some(({ relays }) => relays.includes(id))) {
    warnings.push(`no clients are routed to ${id}: add it to \`entry.networks\` or \`entry.rules\``)
  }
  const pki = new Pki(options.data)
  const issued = pki.folder.issuedFile('relay', id)
  if (!existsSync(issued)) await pki.issue({ role: 'relay', name: id })
  files[relayFiles.credential] = readCredential(issued)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  for (const [name, text] of Object.entries(files)) replaceFile(join(folder, name), text)
  chmodSync(join(folder, 'install.sh'), 0o700)
  return warnings
}

/** Returns the contents of the certificate and key files. */
function publicCertificate({ certificate: given, folder, id }: RelayFolderOptions) {
  const kept = {
    certificate: join(folder, relayFiles.certificate),
    key: join(folder, relayFiles.key)
  }
  if (given === undefined && !existsSync(kept.certificate)) {
    const text = `relay ${id} needs --certificate and --key for its host name, or \`plaintext\``
    throw new RingsetError('USAGE', text)
  }
  const paths = given ?? kept
  if (given) checkGivenCertificate(given)
  else new Certificate(paths, silentLog).close()
  keepValidCertificate(paths.certificate, kept.certificate)
  return { certificate: readCredential(paths.certificate), key: readCredential(paths.key) }
}
