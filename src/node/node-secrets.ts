import { type Log, type Metrics, RingsetError } from '@ringset/base'
import {
  acceptedKeys,
  type ClusterConfig,
  dataFolder,
  parseSecret,
  secretFingerprint
} from '@ringset/control/config'
import {
  authorityId,
  Certificate,
  type Credential,
  parseCredential,
  Reloaded,
  refuseExpired
} from '@ringset/net'

/** The node's credential and the cluster secret, reloaded when their files change. */
export class NodeSecrets {
  readonly credentialFile: string
  readonly credential: Reloaded<Credential>
  /** The accepted cluster secrets. The first one is used for signing. */
  readonly tokenKeys: Reloaded<readonly Buffer[]>

  /** Throws CONFIG_INVALID and BAD_CREDENTIAL. */
  constructor(directory: string, nodeId: string, log: Log, metrics: Metrics) {
    const { secretFile, issuedFile } = dataFolder(directory)
    const path = issuedFile('node', nodeId)
    this.credentialFile = path
    this.credential = new Reloaded({
      name: 'credential',
      paths: [path],
      parse: ([text = '']) => credentialOfNode(text, path, nodeId),
      log,
      metrics
    })
    this.tokenKeys = new Reloaded({
      name: 'secret',
      paths: [secretFile],
      parse: ([text = '']) => acceptedKeys(parseSecret(text, secretFile)),
      log,
      metrics
    })
    const report = (): void => {
      const { expiresAtMs } = this.credential.value
      metrics.gauge('certificate_expiry_timestamp_seconds', expiresAtMs / 1_000)
    }
    report()
    this.credential.onChange(report)
  }

  /** Returns the fingerprints of the accepted secrets, starting with the signing secret. */
  secretIds(): string[] {
    return this.tokenKeys.value.map(secretFingerprint)
  }

  /**
   * Returns the fingerprints of the trusted CAs, starting with the issuer of the node's
   * certificate.
   */
  authorityIds(): string[] {
    const { issuer, authorities } = this.credential.value
    return [...new Set([issuer, ...authorities])].map(authorityId)
  }

  close(): void {
    this.credential.close()
    this.tokenKeys.close()
  }
}

function credentialOfNode(text: string, path: string, nodeId: string): Credential {
  const credential = parseCredential(text, path)
  const { role, name } = credential
  if (role !== 'node' || name !== nodeId) {
    throw new RingsetError('BAD_CREDENTIAL', `${path} belongs to ${role} ${name}`, { path })
  }
  refuseExpired(credential, Date.now())
  return credential
}

/** The certificate of the client ports, if they are encrypted. */
export function certificateOf(
  { tls }: ClusterConfig,
  { credentialFile }: NodeSecrets,
  log: Log,
  metrics: Metrics
): Certificate | undefined {
  const own = { certificate: credentialFile, key: credentialFile }
  const { certificate, key } = tls.useNodeCertificate ? own : tls
  if (certificate === undefined || key === undefined) return undefined
  // Skip the metric for the node certificate: users never see it, and it has its own metric.
  return new Certificate({ certificate, key }, log, tls.useNodeCertificate ? undefined : metrics)
}
