import { counted, timeUnits } from '@ringset/base'
import type { Creation } from '@ringset/routing-table/access'
import type { NodeStatus } from '../interface/control-source.ts'
import { type Case, type Check, type Facts, perNode, topic } from './check.ts'
import type { Remedy } from './remedy.ts'

export const renewRemedy = 'run `ringset deploy pki renew`, then copy the files to their machines'
/**
 * When to warn about a public certificate. ACME normally renews it 15 to 30 days before it expires.
 */
export const publicWarningDays = 14

/** Describes a certificate that has expired or expires soon; otherwise returns nothing. */
export function expiry(subject: string, expiresAtMs: number, warningDays = 30) {
  const days = Math.ceil((expiresAtMs - Date.now()) / timeUnits.d)
  const text = `${subject} ${days > 0 ? `expires in ${counted(days, 'day')}` : 'has expired'}`
  return days > warningDays ? [] : [{ subject, text, hasExpired: days <= 0 }]
}

const nodeCertificates = (isExpired: boolean) =>
  perNode(({ nodeId, metrics, supervisor }) => {
    const ownMs = 1_000 * (metrics.certificate_expiry_timestamp_seconds ?? Infinity)
    const { certificate_expires_ms: portMs, public_certificate_expires_ms: proxyMs } = metrics
    const publicMs = Math.min(portMs ?? Infinity, proxyMs ?? Infinity)
    // Only a deployment with systemd can have ACME.
    const acme = '; with ACME, see `journalctl -u ringset-certificate` on that machine'
    const own = expiry(`the certificate of node ${nodeId}`, ownMs)
    const shown = expiry(`the public certificate at node ${nodeId}`, publicMs, publicWarningDays)
    return [
      ...own.map(found => ({ ...found, remedy: renewRemedy })),
      ...shown.map(found => ({ ...found, remedy: `renew it${supervisor ? '' : acme}` }))
    ].flatMap(({ hasExpired, ...found }) => (hasExpired === isExpired ? found : []))
  })

/** The keys that a node accepts. The first key in each list is the active key. */
const keyKinds = {
  'cluster secret': ({ secretIds }: NodeStatus) => secretIds,
  'certificate authority': ({ authorityIds }: NodeStatus) => authorityIds
}

function keysThat(state: 'differs between nodes' | 'is being rotated', facts: Facts): Case[] {
  return Object.entries(keyKinds).flatMap(([subject, idsOf]) => {
    const all = facts.reports.map(idsOf)
    const differs = all.some(([used]) => used && all.some(ids => !ids.includes(used)))
    const isReplaced = !differs && all.some(ids => ids.length > 1)
    if (state === 'is being rotated' ? !isReplaced : !differs) return []
    const groups = [...new Set(all.map(ids => ids.join('+')))].map(ids => {
      const holders = facts.reports.filter(report => idsOf(report).join('+') === ids)
      return `${ids} on ${holders.map(({ nodeId }) => nodeId).join(', ')}`
    })
    return { subject, text: `the ${subject} ${state}: ${groups.join('; ')}` }
  })
}

/** The keys and sinks with a recorded creator, except for sinks that were removed. */
export function presentCreations({ table }: Facts): Creation[] {
  return (table?.creations ?? []).filter(
    ({ kind, id }) => kind !== 'sink' || table!.settings?.values.some(one => one.json.includes(id))
  )
}

/** The remedy for a key or a sink whose creator has left. */
export const takeOver = ({ kind, id, name }: Creation): Remedy => [
  'replace it, or ',
  {
    words: 'take it over; `ringset user creations` lists what is affected',
    label: `Take over ${name}`,
    action: { do: 'call', method: 'takeOverCreation', request: { kind, id } }
  }
]

/** The keys and sinks that will be suspended, or were without a confirmation. */
function endingCreations(facts: Facts): Case[] {
  return presentCreations(facts).flatMap(creation => {
    const { kind, id, name, state, suspendsAtMs } = creation
    if (state === 'active' || state === 'suspended') return []
    const days = counted(Math.max(0, Math.ceil((suspendsAtMs - Date.now()) / timeUnits.d)), 'day')
    const fate =
      state === 'restricted'
        ? `it is suspended, and its bots and webhooks stop in ${days}`
        : `it stops in ${days}`
    const text = `the creator of the ${kind} ${name} is no longer an administrator: ${fate}`
    return { subject: `${kind} ${id}`, text, remedy: takeOver(creation) }
  })
}

/** Checks that nodes and back ends can authenticate. */
export const securityChecks: Check[] = topic('keys', {
  KeysDiffer: {
    severity: 'critical',
    alertMinutes: 1,
    remedy: 'copy the right files to these machines; nodes reload them within 2 s',
    find: facts => keysThat('differs between nodes', facts)
  },
  CreatorHasLeft: {
    severity: 'warning',
    alertMinutes: 0,
    remedy: 'replace it, or take it over; `ringset user creations` lists what is affected',
    find: endingCreations
  },
  KeyRotationUnfinished: {
    severity: 'warning',
    remedy: 'continue with ringset deploy pki rotate',
    find: facts => keysThat('is being rotated', facts)
  },
  KeyFileInvalid: {
    severity: 'degraded',
    alertMinutes: 5,
    remedy: 'replace the file before the node restarts; its log gives the reason',
    ...perNode(({ nodeId, metrics }) =>
      ['secret_refused', 'credential_refused', 'certificate_refused']
        .flatMap(metric => (metrics[metric] ? metric.replace('_refused', '') : []))
        .map(name => ({
          subject: `${name} of ${nodeId}`,
          text: `the ${name} file of node ${nodeId} is invalid: the node would fail to restart`,
          remedy: `see \`${name}_refused\` in its log`
        }))
    )
  },
  CertificateExpires: {
    severity: 'warning',
    alertMinutes: 10,
    remedy: 'renew it; the node loads the new files without a restart',
    ...nodeCertificates(false)
  },
  CertificateExpired: {
    severity: 'critical',
    alertMinutes: 0,
    remedy: 'renew it; the node loads the new files without a restart',
    ...nodeCertificates(true)
  },
  BackendCertificateExpires: {
    severity: 'warning',
    alertMinutes: 10,
    remedy:
      'run `ringset deploy pki renew NAME`, and restart the back end with the new file: it cannot reconnect with an expired one',
    find: ({ reports }) => {
      const all = reports.flatMap(({ backendCertificates }) => backendCertificates)
      const isRenewed = ({ name, expiresAtMs, isConnected }: (typeof all)[number]) =>
        !isConnected && all.some(other => other.name === name && other.expiresAtMs > expiresAtMs)
      const cases = all.flatMap(one =>
        expiry(`the certificate of back end ${one.name}`, one.expiresAtMs)
          .filter(() => !isRenewed(one))
          .map(({ subject, text }) => [text, { subject, text }] as const)
      )
      return [...new Map(cases).values()]
    }
  }
})
