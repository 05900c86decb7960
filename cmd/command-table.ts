import { toolFeatures } from '@ringset/features/tools'
import type { CommandEntry } from '@ringset/operations/cli'

interface ListedCommand extends CommandEntry {
  /** Starts a section of the help text. The following entries without a heading belong to it. */
  readonly heading?: string
  /** Whether the command runs when its parent is invoked without a subcommand. */
  readonly isDefault?: true
}

const coreCommands: readonly ListedCommand[] = [
  {
    heading: 'Start and observe',
    name: 'up',
    summary: 'start a local cluster',
    load: async () => (await import('./commands/cluster/up.ts')).configureUp
  },
  {
    name: 'down',
    summary: 'stop the local cluster',
    load: async () => (await import('./commands/cluster/down.ts')).configureDown
  },
  {
    name: 'status',
    summary: 'show the state of the cluster',
    load: async () => (await import('./commands/cluster/status.ts')).loadStatus()
  },
  {
    name: 'doctor',
    summary: 'find problems and suggest remedies',
    load: async () => (await import('./commands/cluster/doctor.ts')).configureDoctor
  },
  {
    name: 'console',
    summary: 'print the links to the web console',
    load: async () => (await import('./commands/users/console.ts')).configureConsole
  },
  {
    heading: 'Operate',
    name: 'node',
    summary: 'list, drain, restart or stop nodes; read logs',
    load: async () => (await import('./commands/nodes/node.ts')).configureNode
  },
  {
    name: 'node list',
    summary: 'list the nodes, with their state and roles',
    load: async () => (await import('./commands/nodes/lists.ts')).configureNodeList
  },
  {
    name: 'node logs',
    summary: 'print the log of a node, as JSON lines',
    load: async () => (await import('./commands/nodes/logs.ts')).configureLogs
  },
  {
    name: 'node top',
    summary: 'show live rates of the cluster',
    load: async () => (await import('./commands/nodes/top.ts')).configureTop
  },
  {
    name: 'node restart',
    summary: 'restart some or all nodes, one at a time',
    load: async () => (await import('./commands/nodes/roll.ts')).configureRoll
  },
  {
    name: 'node drain',
    summary: 'move all work off a node, and say when it is safe to stop',
    load: async () => (await import('./commands/nodes/drain.ts')).configureDrain
  },
  {
    name: 'node undrain',
    summary: 'cancel the drain of a node',
    load: async () => (await import('./commands/nodes/drain.ts')).configureUndrain
  },
  {
    name: 'node gateway',
    summary: 'drain a gateway, or cancel its drain',
    load: async () => (await import('./commands/nodes/transfer.ts')).configureTransfer
  },
  {
    name: 'node zone',
    summary: 'drain a zone or a site, or cancel its drain',
    load: async () => (await import('./commands/nodes/zone.ts')).configureZone
  },
  {
    name: 'node arbiter',
    summary: 'list, add, promote or remove arbiters',
    load: async () => (await import('./commands/nodes/arbiter.ts')).configureArbiter
  },
  {
    name: 'set',
    summary: 'list, add or remove sets; move slots, leaders and replicas',
    load: async () => (await import('./commands/routing/set.ts')).configureSet
  },
  {
    name: 'set list',
    summary: 'list the sets, with their leaders and gateways',
    load: async () => (await import('./commands/nodes/lists.ts')).configureSetList
  },
  {
    name: 'set replica',
    summary: 'add, promote or remove replicas of a set, or change its leader',
    load: async () => (await import('./commands/cluster/router.ts')).configureRouter
  },
  {
    name: 'set slot',
    summary: 'move slots between sets',
    load: async () => (await import('./commands/routing/slot.ts')).configureSlot
  },
  {
    name: 'set pin',
    summary: 'pin a user, group or tenant to a set',
    load: async () => (await import('./commands/routing/pin.ts')).configurePin
  },
  {
    name: 'set autoscale',
    summary: 'recommend or apply scaling changes based on load',
    load: async () => (await import('./commands/routing/autoscale.ts')).configureAutoscale
  },
  {
    name: 'route',
    summary: 'show the routing table, and the set and gateways of a user'
  },
  {
    name: 'route user',
    summary: 'show which set serves a user, and why (the default)',
    isDefault: true,
    load: async () => (await import('./commands/routing/route.ts')).configureRoute
  },
  {
    name: 'route table',
    summary: 'print the routing table',
    load: async () => (await import('./commands/routing/table.ts')).configureTable
  },
  {
    name: 'route gateways',
    summary: 'explain which gateways a client gets',
    load: async () => (await import('./commands/routing/lbs.ts')).configureLbs
  },
  {
    name: 'deploy',
    summary: 'install on servers; manage machines and certificates',
    load: async () => (await import('./commands/cluster/deploy.ts')).configureDeploy
  },
  {
    name: 'deploy machine',
    summary: 'add, replace or remove machines of a deployment',
    load: async () => (await import('./commands/machines/machine.ts')).configureMachine
  },
  {
    name: 'deploy files',
    summary: 'move attachments to another store',
    load: async () => (await import('./commands/machines/files.ts')).configureFiles
  },
  {
    name: 'deploy relay',
    summary: 'set up or run a relay near distant users',
    load: async () => (await import('./commands/cluster/relay.ts')).configureRelay
  },
  {
    name: 'deploy pki',
    summary: 'manage certificates and the cluster secret',
    load: async () => (await import('./commands/cluster/pki.ts')).configurePki
  },
  {
    name: 'upgrade',
    summary: 'install this version, roll it back, or finalize it',
    load: async () => (await import('./commands/machines/upgrade.ts')).configureUpgrade
  },
  {
    name: 'config',
    summary: 'change settings, check a file or explain its fields',
    load: async () => (await import('./commands/cluster/config.ts')).configureConfig
  },
  {
    name: 'backup',
    summary: 'create, verify or list backups',
    load: async () => (await import('./commands/backups/backup.ts')).configureBackup
  },
  {
    name: 'backup archive',
    summary: 'check and repair the archive in PostgreSQL',
    load: async () => (await import('./commands/cluster/archive.ts')).configureArchive
  },
  {
    name: 'restore',
    summary: 'restore a cluster from a backup',
    load: async () => (await import('./commands/backups/restore.ts')).configureRestore
  },
  {
    name: 'recover',
    summary: 'repair diverged replicas or a lost majority',
    load: async () => (await import('./commands/backups/recover.ts')).configureRecover
  },
  {
    heading: 'Users and applications',
    name: 'user',
    summary: 'invite, ban, import, export or erase users; create tokens',
    load: async () => (await import('./commands/users/user.ts')).configureUser
  },
  {
    name: 'user token',
    summary: 'create a connect token for a user',
    load: async () => (await import('./commands/users/token.ts')).configureToken
  },
  {
    name: 'tenant',
    summary: 'add, move, suspend or erase a tenant',
    load: async () => (await import('./commands/routing/tenant.ts')).configureTenant
  },
  {
    name: 'group',
    summary: 'manage groups, their members, and rooms',
    load: async () => (await import('./commands/users/group.ts')).configureGroup
  },
  {
    name: 'group room',
    summary: 'listen or send to a room, show it or change its settings',
    load: async () => (await import('./commands/users/room.ts')).configureRoom
  },
  {
    name: 'app',
    summary: 'manage API keys, bots, webhooks, events and canary releases'
  },
  {
    name: 'app key',
    summary: 'create, list or revoke server API keys',
    load: async () => (await import('./commands/cluster/key.ts')).configureKey
  },
  {
    name: 'app audit',
    summary: 'show who changed what, newest first',
    load: async () => (await import('./commands/cluster/audit.ts')).configureAudit
  },
  {
    name: 'app events',
    summary: 'print the event journal, or manage its sinks',
    load: async () => (await import('./commands/cluster/events.ts')).configureEvents
  },
  {
    name: 'app canary',
    summary: 'route some users to another version of your handlers',
    load: async () => (await import('./commands/routing/canary.ts')).configureCanary
  },
  {
    name: 'app request',
    summary: 'call a handler as a user',
    load: async () => (await import('./commands/users/request.ts')).configureRequest
  },
  {
    name: 'send',
    summary: 'send one message',
    load: async () => (await import('./commands/messages/send.ts')).configureSend
  },
  {
    name: 'listen',
    summary: 'print messages as they arrive',
    load: async () => (await import('./commands/users/listen.ts')).configureListen
  },
  {
    name: 'chat',
    summary: 'chat in the terminal, read history, or search messages'
  },
  {
    name: 'chat open',
    summary: 'chat in the terminal (the default)',
    isDefault: true,
    load: async () => (await import('./commands/users/chat.ts')).configureChat
  },
  {
    name: 'chat history',
    summary: 'print the messages of a conversation',
    load: async () => (await import('./commands/messages/history.ts')).configureHistory
  },
  {
    name: 'chat search',
    summary: 'find words in the messages that a user may read',
    load: async () => (await import('./commands/users/search.ts')).configureSearch
  },
  {
    name: 'chat download',
    summary: 'save the attachments of a message',
    load: async () => (await import('./commands/users/files.ts')).configureDownload
  },
  {
    name: 'api',
    summary: 'call any API method, for example for profiles or reactions',
    load: async () => (await import('./commands/users/api.ts')).configureApi
  },
  {
    heading: 'Test and look up',
    name: 'chaos',
    summary: 'run failure drills and simulations',
    load: async () => (await import('./commands/testing/chaos.ts')).configureChaos
  },
  {
    name: 'chaos sim',
    summary: 'simulate clusters with faults in virtual time',
    load: async () => (await import('./commands/testing/sim.ts')).configureSim
  },
  {
    name: 'chaos check',
    summary: 'check the history of a run',
    load: async () => (await import('./commands/testing/check.ts')).configureCheck
  },
  {
    name: 'chaos lab',
    summary: "run the console's test traffic and faults",
    load: async () => (await import('./commands/testing/lab.ts')).configureLab
  },
  {
    name: 'bench',
    summary: 'run benchmarks on this machine',
    load: async () => (await import('./commands/testing/bench.ts')).configureBench
  },
  {
    name: 'explain',
    summary: 'explain an error code',
    load: async () => (await import('./commands/cluster/explain.ts')).configureExplain
  },
  {
    name: 'completion',
    summary: 'print the completion script for bash, zsh or fish',
    load: async () => (await import('./completion.ts')).configureCompletion
  }
]

/** Every command that is loaded separately, in the order of the help text; parents come first. */
export const commandTable: readonly ListedCommand[] = [
  ...coreCommands,
  ...toolFeatures.flatMap(({ commands = [] }) => commands)
]
