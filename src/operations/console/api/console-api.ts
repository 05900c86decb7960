/**
 * The types that the console's page and server exchange under `/console/api/`. Both come from one
 * release, so this is not a stable interface. Times that end in `AtMs` are in ms since 1970.
 */

import type {
  ClusterStatus,
  DiskOutlook,
  Finding,
  LogicView,
  NodeView,
  RaftGroupView,
  Remedy,
  RemedyStep,
  ReplicaView,
  SetView,
  TraceEvent,
  TransferView
} from '@ringset/control/views'
import type { ApiResponse } from '@ringset/net/rpc'
import type { Alert, AuditEntry } from '@ringset/protocol/records'
import type { ApiKey, Creation } from '@ringset/routing-table/access'
import type { Action, ApiAction, Fault, Issue } from './actions.ts'

/** Every call carries this header, which forces a CORS preflight for cross-site requests. */
export const consoleHeader = 'x-ringset-console'

/** The only response that needs no sign-in. */
export interface Greeting {
  readonly cluster: string
  /** The value of `entry.signIn`. */
  readonly signIn: string
  /** The value of `entry.oidc.name`. */
  readonly provider: string | undefined
  /** Origins of the entry points that the page may use when its own fails. */
  readonly origins: readonly string[]
}

export interface Operator {
  /** The operator's uid, or `demo` if sign-in is not used. */
  readonly uid: string
  /**
   * The name to display. It equals the uid, unless an identity provider generated an opaque uid.
   */
  readonly name: string
  readonly role: 'administrator' | 'viewer'
}

export interface Verdict {
  /**
   * `degraded`: something has failed, but every set tolerates another failure. `exposed`: some set
   * cannot tolerate another failure. `critical`: users are not served, a set has no majority, or
   * data may be wrong.
   */
  readonly level: 'safe' | 'degraded' | 'exposed' | 'critical'
  /** Describes whether users are being served, whereas `title` describes the state of the data. */
  readonly service: string
  readonly title: string
  readonly detail: string
  /** As in `ringset status`. */
  readonly problems: readonly string[]
  readonly warnings: readonly string[]
}

export interface Replica extends Pick<ReplicaView, 'id'> {
  /** A `ReplicaView.role` value, or `isolated`. */
  readonly role: string
  /** The number of committed entries that the replica is missing; null if unknown. */
  readonly lag: number | null
}

export interface Gateway extends Pick<TransferView, 'id' | 'state' | 'connections'> {
  /** The URL schemes on which the gateway listens. */
  readonly protocols: readonly string[]
}

/** The roles that one node has in one group. */
export interface Member {
  readonly node: string
  readonly replica: Replica | null
  readonly gateways: readonly Gateway[]
  readonly logics: readonly Pick<LogicView, 'id' | 'state'>[]
}

/** What is known about the equality of a group's replicas. */
export interface Comparison {
  /** `partial` means that the last comparison did not cover all replicas. */
  readonly result: 'equal' | 'partial' | 'different' | 'never'
  /** When the last comparison ended, and what it found. */
  readonly last: { readonly atMs: number; readonly text: string } | null
  /** The verdict on each replica. */
  readonly replicas: string
  readonly isRunning: boolean
}

/** An alert whose condition holds now. */
export interface CurrentAlert extends Omit<Alert, 'remedy'> {
  readonly remedy: Remedy
}

/** A set, or the arbiter group, whose `id` is empty. */
export interface RaftGroup
  extends Pick<SetView, 'id' | 'state' | 'slots' | 'users'>,
    Pick<RaftGroupView, 'leader' | 'term'> {
  /** How many more voters may fail; negative if the quorum is lost. */
  readonly spare: number
  /** Null if there is nothing to compare. */
  readonly comparison: Comparison | null
  /** The rate of new messages in the conversations whose home is this set. */
  readonly messagesPerSecond: number
  readonly members: readonly Member[]
}

export interface ClusterNode
  extends Pick<NodeView, 'id' | 'state' | 'zone' | 'version' | 'epoch' | 'rssBytes'> {
  readonly isDrained: boolean
  /**
   * When the node adopted that epoch's table, by its own clock; 0 if that was before it started.
   */
  readonly adoptedAtMs: number
  /** The node's roles that belong to no set, such as `entry e1`. */
  readonly services: readonly string[]
  readonly cores: number
  /** Utilization from 0 to 1, of the machine's resources and of the gateways' connection limits. */
  readonly usage: Readonly<Record<Resource, number>>
}

export type Resource = 'cpu' | 'memory' | 'disk' | 'connections'

export const apiAction = (method: string, request: ApiAction['request']): ApiAction => ({
  do: 'call',
  method,
  request
})

/** A secret that begins with `#` is a link, relative to the chat page. */
export interface Issued {
  readonly secret: string
  readonly note: string
}

export interface ListPage<T> {
  readonly items: readonly T[]
  readonly next?: string | undefined
  readonly isPartial: boolean
}

export interface ListedPerson extends Person {
  readonly state: string
  readonly role: string
  /** False if there is no built-in account, or if the role comes from the settings. */
  readonly canChangeRole: boolean
}

export interface ListedGroup {
  readonly name: string
  readonly title: string
  readonly owner: Person
  readonly memberCount: number
  /** `dissolved`, `archived`, or the value of `joining`. */
  readonly state: string
  readonly isDefault: boolean
}

export type ListedGuest = ApiResponse<'listGuests'>['guests'][number]
export type ListedLink = ApiResponse<'listTeamLinks'>['links'][number]

/** The options available in forms. */
export interface Choices {
  readonly scopes: Readonly<Record<string, string>>
  /** The tenants with slots of their own. */
  readonly tenants: readonly { readonly id: string; readonly prefix: string }[]
  /** If it is set, there may be thousands of other tenants, so forms ask for an id. */
  readonly tenantSeparator?: string | undefined
  readonly webhooks: readonly {
    readonly id: string
    readonly host: string
    readonly creation?: Creation | undefined
    readonly types: readonly string[]
    readonly prefixes: readonly string[]
  }[]
}

/** A description of what an action would do, produced before anything is changed. */
export interface Plan {
  readonly title: string
  readonly effects: readonly string[]
  /** The action, with all server-chosen values filled in. */
  readonly action: Action
}

/** An entry of the audit log. */
export interface Task extends Omit<AuditEntry, 'updatedAtMs' | 'state' | 'action'> {
  readonly state: AuditEntry['state'] | 'interrupted'
  /** The action that resumes this task, unless a later task has taken its place. */
  readonly again?: Action | undefined
}

/** The checker's result for a batch of messages. */
export interface Checked {
  readonly messages: number
  readonly lost: number
  readonly duplicated: number
  /** Further acknowledged messages, for which the checker could not rule out a loss. */
  readonly unknown: number
}

export interface Incident {
  readonly atMs: number
  readonly fault: Fault
  readonly node: string
  /** Empty unless the command has failed. */
  readonly error: string
  /** The groups that the fault left without a leader. `afterMs` is null until one is elected. */
  readonly elections: readonly {
    readonly set: string
    readonly leader: string | null
    readonly afterMs: number | null
  }[]
  /** The highest ack latency around the incident; null if there was no traffic. */
  readonly longestWaitMs: number | null
  /** Null until the checker has seen the messages sent around the time of the incident. */
  readonly checked: Checked | null
}

export interface LabState {
  readonly traffic: 'off' | 'starting' | 'on' | 'checking'
  /** When the traffic stopped because no command had arrived for ten minutes; otherwise null. */
  readonly expiredAtMs: number | null
  readonly acked: number
  readonly checked: Checked
  /** The requests of the test users that failed after all retries. */
  readonly failed: number
  /** What the checker found, and why the test users could not connect. */
  readonly findings: readonly string[]
  /** Pairs of a timestamp and the highest latency among the messages due at that time. */
  readonly waits: readonly (readonly [atMs: number, waitMs: number])[]
  /** Newest first. */
  readonly incidents: readonly Incident[]
  /** The active fault of each node, keyed by node id. */
  readonly faults: Readonly<Record<string, Fault>>
}

export interface Ring {
  readonly epoch: number
  readonly slotCount: number
  /** The slot owners, run-length encoded and starting at slot 0. */
  readonly runs: readonly (readonly [count: number, set: string])[]
  readonly moves: readonly (readonly [slot: number, to: string])[]
}

export interface Overview
  extends Required<Pick<ClusterStatus, 'mode' | 'relays' | 'handlers' | 'sinks'>> {
  readonly atMs: number
  readonly servedBy: string
  readonly operator: Operator
  readonly verdict: Verdict
  /** What `ringset set autoscale` recommends, if anything. */
  readonly scaling?: string | undefined
  /** Absent if the page already has this epoch. */
  readonly ring?: Ring | undefined
  readonly arbiters: RaftGroup
  readonly sets: readonly RaftGroup[]
  readonly nodes: readonly ClusterNode[]
  readonly disks: readonly DiskOutlook[]
  readonly usersOnline: number
  readonly watermarks: Readonly<Record<Resource, number>>
  /** The time of the latest backup, or 0 if there is none. */
  readonly backupAtMs: number
  readonly alerts: readonly CurrentAlert[]
  /** The newest entries of the audit log. */
  readonly tasks: readonly Task[]
  /** Null unless `ringset up` has started the cluster. */
  readonly lab: (LabState & { readonly canCut: boolean }) | null
}

export type { DiskOutlook, Remedy, RemedyStep }
export type Statistics = ApiResponse<'getStatistics'>

/** Time series as columns of equal length. Null marks a missing value. */
export interface History {
  readonly atMs: readonly number[]
  readonly columns: Readonly<Record<string, readonly (number | null)[]>>
}

export interface Person {
  readonly uid: string
  /** `name` and `handle` are empty for a user without a profile. */
  readonly name: string
  readonly handle: string
  /** `invited` or `deactivated`. */
  readonly state?: string | undefined
}

export interface UserFacts extends Person {
  /** Whether the cluster has never seen a user with exactly this uid. */
  readonly isUnknown: boolean
  /** The user who was probably meant instead. */
  readonly similarUid?: string | undefined
  readonly set: string
  readonly slot: number
  readonly movingTo: string
  /** The times of the ban and the sign-out. Each is 0 if it does not apply. */
  readonly bannedAtMs: number
  readonly signedOutAtMs: number
  readonly devices: readonly {
    readonly id: string
    readonly class: string
    readonly gateway: string
    readonly connectedAtMs: number
  }[]
  readonly conversationCount: number
  /** The most recent conversations. */
  readonly conversations: readonly {
    readonly kind: 'user' | 'group'
    readonly name: string
    /** The user's profile name, or an empty string. */
    readonly title: string
    readonly unread: number
    readonly newestAtMs: number
  }[]
}

export interface GroupFacts {
  readonly name: string
  readonly title: string
  readonly set: string
  readonly owner: string
  readonly createdAtMs: number
  readonly dissolved: boolean
  readonly isDefault: boolean
  /** The settings other than title and description. */
  readonly choices: Readonly<Record<string, string>>
  readonly memberCount: number
}

export interface ListedMember extends Person {
  readonly role: string
  readonly joinedAtMs: number
}

export interface Trace {
  /** When the trace ends, or 0 if there is no trace. */
  readonly untilMs: number
  readonly events: readonly (TraceEvent & { readonly gateway: string })[]
}

export type ApiKeyFacts = Pick<
  ApiKey,
  'name' | 'scopes' | 'tenant' | 'createdAtMs' | 'expiresAtMs'
> & { readonly creation?: Creation | undefined }

export interface SettingsFacts {
  readonly version: number
  /**
   * Values are JSON, or quantities with a unit. `fileValue` is null unless the setting overrides
   * the configuration file.
   */
  readonly settings: readonly {
    readonly name: string
    readonly title: string
    readonly value: string
    readonly about: string
    readonly input:
      | { readonly kind: 'text' | 'number' | 'duration' | 'size' }
      | { readonly kind: 'yaml'; readonly example: string }
      | { readonly kind: 'choice'; readonly choices: readonly string[] }
    readonly fileValue: string | null
  }[]
  /** Newest first; null while the arbiters have no leader. */
  readonly history:
    | readonly {
        readonly version: number
        readonly atMs: number
        readonly comment: string
        readonly changes: readonly string[]
        /** Whether a rollback to this version would change anything. */
        readonly canRestore: boolean
      }[]
    | null
  /** Likewise for version 0, the configuration file. */
  readonly canRestoreFile: boolean
}

export interface DrillReport {
  readonly name: string
  readonly atMs: number
  /** Taken from the report's title, such as `leader-kill: pass`. */
  readonly title: string
  /**
   * The report's URL path, relative to the entry point. It works for a few minutes without sign-in.
   */
  readonly path: string
}

export interface ListedCall {
  readonly kind: string
  /** The group or the room; empty for other calls. */
  readonly name: string
  readonly state: string
  readonly startedAtMs: number
  readonly server: string
  readonly members: readonly Person[]
}

/** Maps each GET call to its response type. */
export interface Reads {
  readonly hello: Greeting
  readonly overview: Overview
  readonly history: History
  /** The `name` parameter is a query string with `days`, `set`, `tenant` and `format`. */
  readonly statistics: Statistics
  readonly 'past-alerts': readonly Alert[]
  readonly doctor: readonly Finding[]
  readonly people: readonly Person[]
  readonly 'all-people': ListPage<ListedPerson>
  readonly groups: ListPage<ListedGroup>
  readonly 'team-links': ListPage<ListedLink>
  readonly guests: ListPage<ListedGuest>
  readonly calls: ListPage<ListedCall>
  readonly choices: Choices
  readonly user: UserFacts
  readonly group: GroupFacts
  /**
   * The `name` parameter is a query string with `group`, `find` and `after`, which is the previous
   * page's `next`.
   */
  readonly 'group-members': ListPage<ListedMember>
  readonly trace: Trace
  readonly keys: readonly ApiKeyFacts[]
  readonly settings: SettingsFacts
  readonly audit: Omit<ListPage<Task>, 'items'> & { readonly tasks: readonly Task[] }
  readonly reports: { readonly folder: string; readonly reports: readonly DrillReport[] }
}

/** Maps each POST call to its body and response types. */
export interface Writes {
  readonly plan: readonly [Action, Plan]
  readonly issue: readonly [Issue, Issued]
  readonly run: readonly [Action, Task]
  readonly stop: readonly [{ readonly id: string }, object]
}
