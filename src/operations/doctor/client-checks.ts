import type { TLSSocket } from 'node:tls'
import { RingsetError, silentLog, timeUnits } from '@ringset/base'
import type { ClusterConfig, RoleConfig } from '@ringset/control/config'
import { type Finding, publicWarningDays, shortList } from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import { Certificate, dialServer } from '@ringset/net'
import { userVerifier } from '@ringset/services/sign-in'
import { fail, ok, orOk, warn } from './finding.ts'
import { isHere } from './port-checks.ts'

const connectMs = 2_000

/** The encrypted addresses of the running gateways, relays and entry points. */
export function encryptedAddresses({ nodes }: ClusterSample): string[] {
  const all = nodes.flatMap(({ status }) => [
    ...(status?.transfers.flatMap(({ clientAddresses }) => clientAddresses) ?? []),
    ...(status?.transfers[0]?.relays.flatMap(({ addresses }) => addresses) ?? []),
    ...(status?.entries.map(({ url }) => url) ?? [])
  ])
  return [...new Set(all)].filter(address => /^(tls|wss|mqtts|https):/.test(address))
}

export interface CertificateCheckOptions {
  readonly nowMs?: number
  /** PEM certificates of the trusted CAs. Default: Node's built-in CAs. */
  readonly ca?: readonly string[]
}

/**
 * Connects to each address as a client does, and checks the certificate that it presents. It may
 * belong to a proxy.
 */
export async function certificates(
  addresses: readonly string[],
  { nowMs = Date.now(), ca }: CertificateCheckOptions = {}
): Promise<Finding[]> {
  if (addresses.length === 0) return []
  const judged = await Promise.all(
    addresses.map(async address => ({ address, ...judge(await present(address, ca), nowMs) }))
  )
  const problems = new Map(judged.filter(({ level }) => level !== 'ok').map(it => [it.text, it]))
  const found = [...problems.values()].map(({ check, level, text, remedy }) => {
    const at = judged.flatMap(other => (other.text === text ? other.address : []))
    return { check, level, text: `${text}: ${shortList(at)}`, remedy }
  })
  return orOk(found, 'certificates', `valid at ${addresses.length} addresses`)
}

interface Presented {
  /** When the certificate expires. Undefined if no TLS connection was established. */
  readonly untilMs?: number
  /** The error code with which a client would reject the certificate. */
  readonly refusal?: string | undefined
}

async function present(address: string, ca: readonly string[] | undefined): Promise<Presented> {
  const { hostname, port } = new URL(address)
  const to = { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 443) }
  const trust = { ...(ca && { ca: [...ca] }), rejectUnauthorized: false }
  const opened = await dialServer(to, trust, {}, AbortSignal.timeout(connectMs)).catch(
    () => undefined
  )
  if (opened === undefined) return {}
  const socket = opened as TLSSocket
  const untilMs = Date.parse(socket.getPeerCertificate().valid_to)
  const refusal = socket.authorizationError as unknown
  socket.destroy()
  return { untilMs, refusal: refusal ? String(refusal) : undefined }
}

function judge({ untilMs, refusal }: Presented, nowMs: number): Finding {
  const check = 'certificates'
  if (untilMs === undefined) {
    const remedy = 'check the address, and any proxy or firewall in between'
    return warn(check, 'no TLS connection from this machine', remedy)
  }
  const day = new Date(untilMs).toISOString().slice(0, 10)
  const renew = 'renew it, and replace the files configured in `tls` or in the proxy'
  if (untilMs <= nowMs) return fail(check, `the certificate expired on ${day}`, renew)
  if (refusal === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const remedy =
      'set `tcpAddress`, `wsAddress` and `mqttAddress` to hostnames that the certificate covers, or reissue it with these names'
    return fail(check, 'the certificate is not valid for the host', remedy)
  }
  if (refusal !== undefined) {
    const remedy =
      'add the intermediate certificates to the file; for a private authority, set NODE_EXTRA_CA_CERTS=FILE'
    return warn(check, `this machine does not trust the certificate (${refusal})`, remedy)
  }
  if (untilMs - nowMs < publicWarningDays * timeUnits.d) {
    return warn(check, `the certificate expires on ${day}`, renew)
  }
  return ok(check, '')
}

/** Files that the gateways and entry points on this machine read when they start. */
export function clientFiles(config: ClusterConfig): Finding[] {
  const own = config.nodes.filter(({ host }) => isHere(host)).flatMap(({ roles }) => roles)
  const { certificate, key } = config.tls
  const reads: (() => void)[] = []
  if (certificate !== undefined && key !== undefined && own.some(isForClients)) {
    reads.push(() => new Certificate({ certificate, key }, silentLog).close())
  }
  if (own.some(({ role }) => role === 'entry')) {
    reads.push(() => userVerifier(config.entry, { nowMs: () => 0, wallMs: Date.now }))
  }
  const found = reads.flatMap((read): Finding[] => {
    try {
      read()
      return []
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      const remedy = 'replace the file: gateways or entry points cannot start with it'
      return [fail('client-files', error.message, remedy)]
    }
  })
  return reads.length === 0 ? [] : orOk(found, 'client-files', 'certificates and keys are valid')
}

const isForClients = ({ role }: RoleConfig): boolean => role === 'transfer' || role === 'entry'
