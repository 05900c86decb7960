import { type KindName, kinds } from '@ringset/protocol/packets'

function namesOf(direction: string): Readonly<Record<KindName, string>> {
  const names = Object.keys(kinds).map(kind => [
    kind,
    `packets_${direction}_${kind.toLowerCase()}_total`
  ])
  return Object.fromEntries(names)
}

/** The counter names for packets that enter or leave a process, by packet kind. */
export const packetMetrics = {
  toPeers: namesOf('to_peers'),
  toClients: namesOf('to_clients'),
  fromClients: namesOf('from_clients')
}
