import type { FieldPath } from '../checked-yaml.ts'
import { type Rule, rolesOf } from './rule.ts'

const at = (index: number, ...field: FieldPath): FieldPath => ['cluster', 'relays', index, ...field]

/** Rules for `cluster.relays`, by name. */
export const relayRules: Readonly<Record<string, Rule>> = {
  'relay-id-unique': ({ cluster: { relays } }, report) => {
    for (const [i, { id }] of relays.entries()) {
      if (relays.findIndex(relay => relay.id === id) < i)
        report(at(i, 'id'), `${id} is already used`)
    }
  },
  'relay-has-ports': ({ cluster: { relays } }, report) => {
    for (const [i, { tcpPort, wsPort, linkPort, monitorPort }] of relays.entries()) {
      const ports = [tcpPort, wsPort, linkPort, monitorPort].filter(port => port !== undefined)
      if ((tcpPort ?? wsPort ?? linkPort) === undefined) {
        report(at(i), 'needs `tcpPort`, `wsPort` or `linkPort`')
      } else if (new Set(ports).size < ports.length) report(at(i), 'uses the same port twice')
    }
  },
  'relay-reaches-gateways': (config, report) => {
    const isOpen = rolesOf(config, 'transfer').some(({ role }) => role.relayPort !== undefined)
    if (isOpen || config.cluster.relays.length === 0) return
    report(['cluster', 'relays'], 'need gateways with a `relayPort`')
  },
  'at-most-two-relays': ({ cluster: { relays } }, report) => {
    for (const [i, { via, linkPort }] of relays.entries()) {
      if (via.length > 0 && linkPort !== undefined) {
        report(at(i), 'must not have both `via` and `linkPort`: a path has at most two relays')
      }
      for (const [j, id] of via.entries()) {
        if (relays.some(other => other.id === id && other.linkPort !== undefined)) continue
        report(at(i, 'via', j), `is ${id}, which is not a relay with a \`linkPort\``)
      }
    }
  }
}
