import { tenantSeparators } from '@ringset/routing-table'
import { z } from 'zod'
import { apiRole } from './api-schema.ts'
import {
  absolutePath,
  clientAddress,
  count,
  id,
  label,
  listOf,
  networkText,
  optionalPort,
  port,
  prefix,
  replicaNumber,
  settableList,
  text,
  withNote,
  word,
  yesNoOrAuto,
  yesOrNo
} from './fields.ts'
import { relay } from './relay-schema.ts'

/** TLS settings for the client ports of gateways, entry points and API servers. */
export const tls = z.strictObject({
  certificate: absolutePath({
    about:
      'PEM file on each node with the certificate for the client ports, followed by any intermediate certificates. With it, gateways accept `tls://` and `wss://`, and entry points accept `https://`, instead of the unencrypted forms.',
    tradeOff: 'A changed file is reloaded within two seconds. Existing connections stay open.'
  }),
  key: absolutePath({
    about: 'PEM file on each node with the private key of the certificate.',
    tradeOff: "Only the node's system user should be able to read it."
  }),
  useNodeCertificate: yesOrNo(false, {
    about:
      "Encrypts the client ports with the node's certificate instead of `certificate`. Use it with a proxy that trusts `pki/ca.pem` and expects the name `node.ringset.internal`.",
    tradeOff: 'Browsers do not trust that certificate, so all users must come through the proxy.'
  }),
  allowPlaintext: yesOrNo(false, {
    about:
      'Allows unencrypted client ports at addresses other than loopback. Without it, such ports need a certificate.',
    tradeOff:
      'Anyone on the network path can read messages and tokens. Use it if a proxy in the same private network encrypts the connections.'
  })
})

const tenant = z.strictObject({
  id: id({
    about:
      'Name of the tenant for `ringset set pin` and `ringset app canary`, unique in the cluster.',
    tradeOff: 'Like all tenant settings, it cannot change after the first start.'
  }),
  prefix: prefix(32, {
    about:
      "Only users whose uid has this prefix use the tenant's slots. It must be 1 to 32 bytes and must not overlap another prefix.",
    tradeOff:
      'Cannot change after the first start. Users can move together as a tenant only if their uids share a prefix.'
  }),
  slots: z.int().min(1).max(1_024).meta({
    description:
      'Number of slots dedicated to the tenant. At least one slot must remain for all other users.',
    unit: 'count',
    tradeOff:
      'More slots spread an unpinned tenant over more sets, but leave fewer slots for all other users.'
  })
})

const origin = z
  .string()
  .regex(/^[a-z][a-z0-9+.-]{0,31}:\/\/[^/\s]{1,255}$/, {
    error: 'must be an origin such as https://chat.example.com'
  })
  .meta({
    description:
      'Origins of your web pages, such as `https://chat.example.com`. They may use the gateways, the entry points and the server API. The chat page of an entry point is always allowed, as are all loopback pages in demo mode. If empty, gateways also accept pages from loopback, from the `host` of an entry point, and from the host name of the gateway in the request.',
    unit: 'list of strings',
    optional: true,
    tradeOff: 'Scripts on these sites can sign users in. Non-browser clients are not affected.'
  })

export const cluster = z.strictObject({
  name: id({
    about: 'Name of the cluster in status output and logs.',
    tradeOff: 'None. Processes identify the cluster by its generated id, not by this name.'
  }),
  slotCount: count({
    range: { initial: 1024, min: 16, max: 32_768 },
    about:
      'Number of slots that the uids are divided into. A power of two, fixed at the first start.',
    tradeOff:
      'More slots balance the load better, and make each move smaller. Fewer slots make the routing table smaller.'
  }),
  tenants: z.array(tenant).max(64).default([]),
  tenantSeparator: withNote(z.enum(tenantSeparators).optional(), {
    about:
      'The character that ends the [tenant](../operate/tenants.md#declare-a-separator) in a name, such as `/` in `acme/ann`. It applies at the first start; later, use `ringset tenant separator`.',
    tradeOff: 'It can never change, and every name that contains it may belong to a tenant.'
  }),
  isolateTenants: yesNoOrAuto({
    about:
      'Whether users can reach only the users, groups and rooms of [their own tenant](../operate/sign-in.md#tenants). Users without a tenant count as one more tenant. `auto` is yes, except in a cluster that began before 6.0.0.',
    tradeOff: "Group and room names must then start with the tenant's prefix.",
    isSettable: true
  }),
  sharedBots: listOf(
    z
      .string()
      .max(64)
      .regex(/.:bot$/, 'must be the uid of a bot'),
    64,
    {
      about:
        'A bot without a tenant that [serves all tenants](../operate/tenants.md#rules-for-all-tenants): it can be in their groups, and talk to their users.',
      tradeOff: "Its program must keep each tenant's data from the others.",
      isSettable: true
    }
  ),
  rebalanceConnections: yesOrNo(true, {
    about:
      'Whether gateways [move connections](../operate/operations.md#connections-return-to-balance) to even out their load after a restart, a failure or a new gateway.',
    tradeOff:
      'Each moved client reconnects once. Without it, a restarted gateway gets only new clients.',
    isSettable: true
  }),
  carry: word(['stamp', 'always'], 'stamp', {
    about:
      'Whether each packet carries only the stamp of the routing table (`stamp`) or the whole table (`always`). With `stamp`, a process sends the table only to peers that have an older table.',
    tradeOff:
      '`always` adds the size of the table to every packet. It is meant for experiments and small clusters.'
  }),
  origins: settableList(origin, 64, {
    about:
      'The origins of your web pages, which may use the gateways, the entry points and the server API.',
    example: '[https://chat.example.com]'
  }),
  proxies: listOf(networkText, 100, {
    about:
      'Address or network of a proxy or load balancer in front of the gateways. Per-address limits then apply to the client address in `X-Forwarded-For`.',
    tradeOff:
      'Without that header, one client behind the proxy can use all connections of a gateway. For TCP, prefer `proxyProtocolFrom`.'
  }),
  proxyProtocolFrom: listOf(networkText, 100, {
    about:
      'Address or network of a [load balancer](../operate/load-balancers.md) that sends the PROXY protocol to the gateways. Per-address limits then apply to its clients.',
    tradeOff:
      'Gateways refuse connections from this address that have no PROXY header. The load ' +
      'balancer can claim any client address.',
    isSettable: true
  }),
  relays: settableList(relay, 64, {
    about: 'The relays through which distant clients reach the gateways.',
    example: '[{id: r1, host: relay.example.com, wsPort: 443}]'
  }),
  faultControl: yesOrNo(false, {
    about:
      "Allows clients of the control interface to inject faults into the nodes' processes, links, disks and clocks, for `ringset chaos`.",
    tradeOff: 'In production, enable it only for a drill: one call can disconnect or stop a node.'
  })
})

export const set = z.strictObject({
  id: id({
    about: 'Name of the set, unique in the cluster.',
    tradeOff: 'A renamed set is a new set. The users of the old set are not moved.'
  }),
  zone: text('default', 64, {
    about:
      'The [site](../operate/sites.md) of the set. The set prefers a leader in this zone, and its users prefer gateways in it.',
    tradeOff: 'Users in other sites need an extra round trip for each message.'
  }),
  weight: count({
    range: { initial: 1, min: 1, max: 100 },
    about: 'Target share of the slots, relative to the other sets.',
    tradeOff: 'A set with twice the weight gets about twice the users and needs twice the capacity.'
  })
})

const setOfRole = id({
  about: 'The set that the role belongs to.',
  tradeOff: 'None; it must be one of `sets`.'
})

const routerRole = z
  .strictObject({
    role: z.literal('router'),
    set: setOfRole,
    replica: replicaNumber({
      about:
        "Number of this replica in its set's router group, 1 to 255. Do not reuse it for a replica with a new disk.",
      tradeOff:
        'Three replicas tolerate one failure, and five replicas tolerate two. Each replica stores and receives a full copy.'
    }),
    join: yesOrNo(false, {
      about:
        'For a new replica of an existing set: it waits for `ringset set replica add` instead of starting a new group.',
      tradeOff:
        'Has no effect after the replica was added. Without it, an empty replica starts as a founding member of a new group.'
    })
  })
  .meta({
    description: "A replica in a set's router group, which stores presence, sessions and messages."
  })

const transferRole = z
  .strictObject({
    role: z.literal('transfer'),
    id: id({
      about: 'Name of the gateway, unique in the cluster.',
      tradeOff: 'None.'
    }),
    set: setOfRole,
    tcpPort: optionalPort({
      about: 'Port for TCP connections from non-browser clients. A gateway needs this or `wsPort`.',
      tradeOff:
        'Omit it behind an HTTP proxy; otherwise Node.js clients would be sent to this port.'
    }),
    wsPort: optionalPort({
      about: 'Port for client connections over WebSocket. Browsers need it.',
      tradeOff:
        'An idle connection costs 1 to 3 KiB more than over TCP. If one set has such a port, every set needs one.'
    }),
    mqttPort: optionalPort({
      about: 'Port for MQTT 3.1.1 and 5 clients. It accepts users from any set.',
      tradeOff:
        'An MQTT connection uses more memory than an SDK connection. If one set has such a port, every set needs one.'
    }),
    tcpAddress: clientAddress(/^(tcp|tls):\/\/[^/\s]{1,230}:\d{1,5}$/, {
      about:
        "Address of `tcpPort` advertised to clients, such as `tls://gw1.example.com:7121`. Default: derived from the node's host.",
      tradeOff: 'Needed if clients know the node by another name, or if a proxy is in between.'
    }),
    wsAddress: clientAddress(/^wss?:\/\/[^\s]{1,240}$/, {
      about:
        "Address of `wsPort` advertised to clients, such as `wss://gw1.example.com/chat`. Default: derived from the node's host.",
      tradeOff: 'Needed if clients know the node by another name, or if a proxy is in between.'
    }),
    mqttAddress: clientAddress(/^mqtts?:\/\/[^/\s]{1,230}:\d{1,5}$/, {
      about:
        "Address of `mqttPort` advertised to clients, such as `mqtts://chat.example.com:8883`. Default: derived from the node's host.",
      tradeOff: 'Needed if clients know the node by another name, or if a proxy is in between.'
    }),
    relayPort: optionalPort({
      about:
        'Port for links from [relays](../operate/relays.md). Relays must present a certificate.',
      tradeOff: 'Without it, clients of relays connect to this gateway directly.'
    }),
    relayAddress: clientAddress(/^[^/@\s]{1,230}:\d{1,5}$/, {
      about:
        "Address of `relayPort` for relays, as `host:port`. Default: derived from the node's host.",
      tradeOff: "Needed if the node's host is in a private network."
    }),
    pool: text('default', 64, {
      about:
        "Name of the gateway's pool, for `entry.rules`. Users who match no rule prefer the `default` pool.",
      tradeOff:
        "A preference only: when the pool's gateways are down, a client uses other gateways."
    }),
    weight: count({
      range: { initial: 1, min: 1, max: 100 },
      about: "Target share of the set's users, relative to its other gateways.",
      tradeOff: 'A gateway with twice the weight gets about twice the connections.'
    }),
    standby: yesOrNo(false, {
      about:
        'The gateway gets clients only when no other gateway of its set accepts them. See [load-balancers.md](../operate/load-balancers.md#a-standby-gateway).',
      tradeOff:
        'A standby gateway is idle in normal operation. Its clients stay connected when the ' +
        'other gateways recover.'
    })
  })
  .meta({ description: 'A gateway: it holds the client connections.' })

/**
 * The gateway ports that require a feature. The bundled configurations set them, so a build without
 * that feature accepts and ignores them.
 */
export const featurePorts = ['mqttPort'] as const
export type FeaturePort = (typeof featurePorts)[number]

const logicRole = z
  .strictObject({
    role: z.literal('logic'),
    id: id({
      about: 'Name of the logic service, unique in the cluster.',
      tradeOff: 'None.'
    }),
    set: setOfRole
  })
  .meta({
    description:
      'A stateless service between gateways and routers that applies the messaging rules.'
  })

const arbiterRole = z
  .strictObject({
    role: z.literal('arbiter'),
    replica: replicaNumber({
      about:
        'Number of this replica in the arbiter group, 1 to 255. Do not reuse it for a replica with a new disk.',
      tradeOff:
        'Three replicas tolerate the loss of one. Without a majority, traffic continues but slots cannot move.'
    }),
    join: yesOrNo(false, {
      about:
        'For a new arbiter of an existing cluster: it waits for `ringset node arbiter add` instead of starting a new group.',
      tradeOff:
        'Has no effect after the arbiter was added. Without it, an empty arbiter starts as a founding member of a new group.'
    })
  })
  .meta({ description: 'A replica of the arbiter group, which owns the routing table.' })

const entryRole = z
  .strictObject({
    role: z.literal('entry'),
    id: id({
      about: 'Name of the entry point, unique in the cluster.',
      tradeOff: 'None.'
    }),
    httpPort: port({
      about: 'Port for HTTP: sign-in, gateway selection, and the chat page.',
      tradeOff: 'None; the port must be free on the host.'
    })
  })
  .meta({ description: 'An HTTP entry point: it signs users in and assigns gateways.' })

const role = z.discriminatedUnion('role', [
  routerRole,
  transferRole,
  logicRole,
  arbiterRole,
  apiRole,
  entryRole
])

export const node = z.strictObject({
  id: id({
    about:
      'Name of the process, unique in the cluster; also the name of its subdirectory in the ' +
      'data directory.',
    tradeOff: 'A renamed node starts with an empty data directory.'
  }),
  host: text('127.0.0.1', 240, {
    about: 'Address or host name that the node listens on and that other nodes connect to.',
    tradeOff:
      'With a non-loopback address, the `tls` section must be configured for the client ports.'
  }),
  listenHost: label(64, {
    about:
      'Address that the node listens on instead of `host`, such as 0.0.0.0. Needed if `host` is not an address of the machine, or if it resolves to loopback there.',
    tradeOff: 'With 0.0.0.0, the ports are open on all interfaces.'
  }),
  peerPort: port({
    about: 'Port for the links between nodes and for logic clients.',
    tradeOff: 'None; the port must be free on the host.'
  }),
  controlPort: port({
    about: 'Port of the control interface (gRPC) that the command line uses.',
    tradeOff: 'None; the port must be free on the host.'
  }),
  monitorPort: optionalPort({
    about:
      'Port for `/metrics`, `/healthz`, `/readyz` and `/drained`. See [monitoring](../operate/monitoring.md).',
    tradeOff: 'Without it, metrics are available only through the control interface.'
  }),
  monitorHost: text('127.0.0.1', 240, {
    about: 'Address that `monitorPort` listens on; `0.0.0.0` for all IPv4 addresses.',
    tradeOff:
      'The port has neither authentication nor encryption. It shows metrics and the names of nodes and sets, but no users or messages.'
  }),
  zone: text('default', 64, {
    about: 'Failure domain of the machine that the node runs on.',
    tradeOff: 'With several zones, place the replicas of a group in different zones.'
  }),
  version: label(32, {
    about:
      'Version of the node. `ringset app canary` selects logic services by this version. Default: the version of the program.',
    tradeOff:
      'Distinguishes two builds of one version, or two configurations. If you set it, change it with every release.'
  }),
  roles: z.array(role).min(1).meta({
    description: 'Roles of the process, in any combination and for any sets.',
    unit: 'text',
    tradeOff: 'The roles of a node share one event loop and one disk writer, and fail together.'
  })
})
