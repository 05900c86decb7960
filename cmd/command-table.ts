import { toolFeatures } from '@ringset/features/tool-features.ts'
import type { CommandEntry } from '@ringset/operations/cli/tool-feature.ts'

interface ListedCommand extends CommandEntry {
  /** Begins a group of the help text. The following entries without a heading belong to it. */
  readonly heading?: string
}

const coreCommands: readonly ListedCommand[] = [
  {
    heading: 'Start and observe',
    name: 'up',
    summary: 'start a cluster and show its state',
    load: async () => (await import('./commands/cluster/up.ts')).configureUp
  },
  {
    name: 'down',
    summary: 'shut the cluster down gracefully',
    load: async () => (await import('./commands/cluster/down.ts')).configureDown
  },
  {
    name: 'console',
    summary: 'print the links of the web console',
    load: async () => (await import('./commands/users/console.ts')).configureConsole
  },
  {
    name: 'status',
    summary: 'show the state of the cluster',
    load: async () => (await import('./commands/cluster/status.ts')).loadStatus()
  },
  {
    name: 'top',
    summary: 'show live rates of the cluster',
    load: async () => (await import('./commands/cluster/top.ts')).configureTop
  },
  {
    name: 'doctor',
    summary: 'find problems and suggest remedies',
    load: async () => (await import('./commands/cluster/doctor.ts')).configureDoctor
  },
  {
    heading: 'Maintain nodes',
    name: 'node',
    summary: 'run, start, stop, kill, pause or resume one node',
    load: async () => (await import('./commands/cluster/node.ts')).configureNode
  },
  {
    name: 'relay',
    summary: 'set up or run a relay near distant users',
    load: async () => (await import('./commands/cluster/relay.ts')).configureRelay
  },
  {
    name: 'roll',
    summary: 'restart all nodes, one at a time, without downtime',
    load: async () => (await import('./commands/cluster/roll.ts')).configureRoll
  },
  {
    name: 'upgrade',
    summary: 'install this version, roll it back, or finalize it',
    load: async () => (await import('./commands/machines/upgrade.ts')).configureUpgrade
  },
  {
    name: 'backup',
    summary: 'create, verify or list backups',
    load: async () => (await import('./commands/backups/backup.ts')).configureBackup
  },
  {
    name: 'restore',
    summary: 'go from a backup to a serving cluster',
    load: async () => (await import('./commands/backups/restore.ts')).configureRestore
  },
  {
    name: 'recover',
    summary: 'repair diverged replicas or a lost majority',
    load: async () => (await import('./commands/backups/recover.ts')).configureRecover
  },
  {
    name: 'archive',
    summary: 'check and repair the archive in PostgreSQL',
    load: async () => (await import('./commands/cluster/archive.ts')).configureArchive
  },
  {
    heading: 'Install and change machines',
    name: 'deploy',
    summary: 'set up a cluster on one server or on several machines',
    load: async () => (await import('./commands/cluster/deploy.ts')).configureDeploy
  },
  {
    name: 'machine',
    summary: 'add, replace or remove machines of a deployment',
    load: async () => (await import('./commands/machines/machine.ts')).configureMachine
  },
  {
    name: 'files',
    summary: 'move the files of messages to another store',
    load: async () => (await import('./commands/machines/files.ts')).configureFiles
  },
  {
    name: 'pki',
    summary: 'manage certificates and the cluster secret',
    load: async () => (await import('./commands/cluster/pki.ts')).configurePki
  },
  {
    name: 'router',
    summary: 'add, promote or remove replicas of a set, or change its leader',
    load: async () => (await import('./commands/cluster/router.ts')).configureRouter
  },
  {
    name: 'arbiter',
    summary: 'list, add, promote, remove or recover arbiters',
    load: async () => (await import('./commands/cluster/arbiter.ts')).configureArbiter
  },
  {
    name: 'transfer',
    summary: 'drain a gateway, or cancel its drain',
    load: async () => (await import('./commands/cluster/transfer.ts')).configureTransfer
  },
  {
    name: 'zone',
    summary: 'drain a zone or a site, or end its drain',
    load: async () => (await import('./commands/cluster/zone.ts')).configureZone
  },
  {
    heading: 'Distribute users',
    name: 'set',
    summary: 'add, remove or recover a set',
    load: async () => (await import('./commands/routing/set.ts')).configureSet
  },
  {
    name: 'slot',
    summary: 'move slots between sets',
    load: async () => (await import('./commands/routing/slot.ts')).configureSlot
  },
  {
    name: 'autoscale',
    summary: 'recommend or make changes that follow the load',
    load: async () => (await import('./commands/routing/autoscale.ts')).configureAutoscale
  },
  {
    name: 'pin',
    summary: 'pin a user, group or tenant to a set',
    load: async () => (await import('./commands/routing/pin.ts')).configurePin
  },
  {
    name: 'tenant',
    summary: 'add, move, suspend or remove a tenant',
    load: async () => (await import('./commands/routing/tenant.ts')).configureTenant
  },
  {
    name: 'grey',
    summary: 'canary release: route some users to another version',
    load: async () => (await import('./commands/routing/grey.ts')).configureGrey
  },
  {
    name: 'table',
    summary: 'print the routing table',
    load: async () => (await import('./commands/routing/table.ts')).configureTable
  },
  {
    name: 'route',
    summary: 'show the set of a user and the reason',
    load: async () => (await import('./commands/routing/route.ts')).configureRoute
  },
  {
    name: 'lbs',
    summary: 'explain which gateways a client gets',
    load: async () => (await import('./commands/routing/lbs.ts')).configureLbs
  },
  {
    heading: 'Users',
    name: 'user',
    summary: 'invite, sign out, ban, trace, export or erase a user',
    load: async () => (await import('./commands/users/user.ts')).configureUser
  },
  {
    name: 'token',
    summary: 'create a connect token for a user',
    load: async () => (await import('./commands/users/token.ts')).configureToken
  },
  {
    name: 'request',
    summary: 'call a handler as a user',
    load: async () => (await import('./commands/users/request.ts')).configureRequest
  },
  {
    name: 'profile',
    summary: 'show, change and find the profiles of users',
    load: async () => (await import('./commands/users/profile.ts')).configureProfile
  },
  {
    name: 'privacy',
    summary: 'block users, or limit who may contact a user',
    load: async () => (await import('./commands/users/conversation.ts')).configurePrivacy
  },
  {
    heading: 'Messages',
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
    name: 'history',
    summary: 'print the messages of a conversation',
    load: async () => (await import('./commands/messages/history.ts')).configureHistory
  },
  {
    name: 'search',
    summary: 'find words in the messages that a user may read',
    load: async () => (await import('./commands/users/search.ts')).configureSearch
  },
  {
    name: 'chat',
    summary: 'chat in the terminal',
    load: async () => (await import('./commands/users/chat.ts')).configureChat
  },
  {
    name: 'message',
    summary: 'edit, recall, pin or react to a message',
    load: async () => (await import('./commands/messages/message.ts')).configureMessage
  },
  {
    name: 'thread',
    summary: 'list, read or follow threads',
    load: async () => (await import('./commands/messages/thread.ts')).configureThread
  },
  {
    name: 'conversation',
    summary: 'list, mute, archive or clear the conversations of a user',
    load: async () => (await import('./commands/users/conversation.ts')).configureConversation
  },
  {
    name: 'group',
    summary: 'create a group, and manage its members and settings',
    load: async () => (await import('./commands/users/group.ts')).configureGroup
  },
  {
    name: 'room',
    summary: 'listen or send to a room, show it or change its settings',
    load: async () => (await import('./commands/users/room.ts')).configureRoom
  },
  {
    heading: 'Back ends',
    name: 'key',
    summary: 'create, list or revoke keys of the server API',
    load: async () => (await import('./commands/cluster/key.ts')).configureKey
  },
  {
    name: 'events',
    summary: 'print the journal of events, or manage its sinks',
    load: async () => (await import('./commands/cluster/events.ts')).configureEvents
  },
  {
    heading: 'Test and measure',
    name: 'bench',
    summary: 'run benchmarks on this machine',
    load: async () => (await import('./commands/testing/bench.ts')).configureBench
  },
  {
    name: 'sim',
    summary: 'simulate clusters with faults in virtual time',
    load: async () => (await import('./commands/testing/sim.ts')).configureSim
  },
  {
    name: 'chaos',
    summary: 'run failure drills on real processes',
    load: async () => (await import('./commands/testing/chaos.ts')).configureChaos
  },
  {
    name: 'lab',
    summary: 'run the test traffic and faults that the console orders',
    load: async () => (await import('./commands/testing/lab.ts')).configureLab
  },
  {
    name: 'check',
    summary: 'check the history of a run',
    load: async () => (await import('./commands/testing/check.ts')).configureCheck
  },
  {
    heading: 'Configuration and reference',
    name: 'config',
    summary: 'change settings, check a file or explain its fields',
    load: async () => (await import('./commands/cluster/config.ts')).configureConfig
  },
  {
    name: 'explain',
    summary: 'explain an error code',
    load: async () => (await import('./commands/cluster/explain.ts')).configureExplain
  },
  {
    name: 'completion',
    summary: 'print the script for completion in bash, zsh or fish',
    load: async () => (await import('./completion.ts')).configureCompletion
  }
]

const featureCommands = toolFeatures.flatMap(({ commands = [] }) => commands)

/** Every command, in the order of the help text. */
export const commandTable: readonly ListedCommand[] = coreCommands.flatMap(command => [
  command,
  ...featureCommands.filter(({ after }) => after === command.name)
])
