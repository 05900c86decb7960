import { connect, type TLSSocket } from 'node:tls'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { silentLog } from '@ringset/core/base/ports.ts'
import { timeUnits } from '@ringset/core/base/units/units.ts'
import { Certificate } from '@ringset/net/certificate.ts'
import type { ClusterConfig, RoleConfig } from '@ringset/server/config/schema/schema.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import { userVerifier } from '@ringset/server/services/foundation/sign-in/sign-in.ts'
import type { Finding } from '@ringset/server/services/health/finding.ts'
import { publicWarningDays } from '@ringset/server/services/health/security-checks.ts'
import { fail, ok, orOk, warn } from './finding.ts'
import { isHere } from './port-checks.ts'

/**
 * The minimum number of long-polling clients for a finding. A smaller number may simply be on
 * networks that block WebSocket.
 */
const pollingClientsMin = 5

const connectMs = 2_000
/** The maximum number of addresses listed per finding. */
const shownMax = 3

/** Checks of the gateways and entry points, from the data that nodes report. */
export function clientPorts({ nodes }: ClusterSample): Finding[] {
  const found = nodes.flatMap(({ id, status }): Finding[] => {
    const metric = (name: string): number => status?.metrics[name] ?? 0
    const findings: Finding[] = []
    if (metric('entry_untrusted_proxies_total') > 0) {
      const text = `the entry point on node ${id} gets requests through a proxy that it does not trust`
      const remedy =
        'if `proxy_not_trusted` in the log names your proxy, add it to entry.trustedProxies; until then, its users count as one address'
      findings.push(warn('proxies', text, remedy))
    }
    const refused = metric('client_origins_refused_total')
    if (refused > 0) {
      const text = `gateways on node ${id} have refused web pages ${refused} times`
      const remedy =
        'if `origin_refused` in the log names your own pages, add their origins to cluster.origins'
      findings.push(warn('origins', text, remedy))
    }
    const polling = metric('client_polling_connections')
    if (polling >= pollingClientsMin && polling > metric('client_connections') / 2) {
      const text = `${polling} clients of node ${id}, more than half, use long polling, which costs more than WebSocket`
      const remedy =
        'if you operate the proxy in front of the gateways, configure it to forward the ' +
        'Upgrade header'
      findings.push(warn('proxies', text, remedy))
    }
    const headers = metric('client_proxy_headers_refused_total')
    if (headers > 0) {
      const text = `gateways on node ${id} have refused ${headers} connections without a valid PROXY header`
      const remedy =
        '`proxy_header_refused` in the log names the sender: make it send the header, or remove it from cluster.proxyProtocolFrom'
      findings.push(warn('proxies', text, remedy))
    }
    return findings
  })
  return orOk(found, 'client-ports', 'no refused pages or proxies')
}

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
  const problems = new Map<string, { readonly finding: Finding; readonly at: string[] }>()
  await Promise.all(
    addresses.map(async address => {
      const finding = judge(await present(address, ca), nowMs)
      const known = problems.get(finding.text)
      if (known === undefined) problems.set(finding.text, { finding, at: [address] })
      else known.at.push(address)
    })
  )
  const found = [...problems.values()].filter(({ finding }) => finding.level !== 'ok')
  return orOk(
    found.map(({ finding, at }) => {
      const more = at.length > shownMax ? ` and ${at.length - shownMax} more` : ''
      return { ...finding, text: `${finding.text}: ${at.slice(0, shownMax).join(' ')}${more}` }
    }),
    'certificates',
    `valid at ${addresses.length} addresses`
  )
}

interface Presented {
  /** When the certificate expires. Undefined if no TLS connection was established. */
  readonly untilMs?: number
  /** The error code with which a client would reject the certificate. */
  readonly refusal?: string | undefined
}

function present(address: string, ca: readonly string[] | undefined): Promise<Presented> {
  const { hostname, port } = new URL(address)
  const host = hostname.replace(/^\[|\]$/g, '')
  return new Promise(resolve => {
    const socket: TLSSocket = connect({
      host,
      port: Number(port || 443),
      ...(ca === undefined ? {} : { ca: [...ca] }),
      ...(/^[\d.]+$|:/.test(host) ? {} : { servername: host }),
      rejectUnauthorized: false
    })
    const end = (presented: Presented): void => {
      socket.destroy()
      resolve(presented)
    }
    socket.setTimeout(connectMs, () => end({}))
    socket.once('error', () => end({}))
    socket.once('secureConnect', () => {
      const untilMs = Date.parse(socket.getPeerCertificate().valid_to)
      const refusal = socket.authorizationError as unknown
      end({ untilMs, refusal: refusal ? String(refusal) : undefined })
    })
  })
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
