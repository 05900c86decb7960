import * as z from 'zod'
import { collection } from './declaration.ts'

const storedAlert = z.object({
  /** The code of the health check that raised the alert. */
  name: z.string(),
  subject: z.string(),
  severity: z.enum(['warning', 'critical']),
  text: z.string(),
  remedy: z.string(),
  beganAtMs: z.number(),
  /** False until the alert's condition has lasted long enough. */
  firing: z.boolean(),
  endedAtMs: z.number().optional()
})

export type Alert = Readonly<z.output<typeof storedAlert>>

const entrySchema = z.object({
  /** The entry's key. Newer entries sort first. */
  id: z.string(),
  atMs: z.number(),
  /** The last heartbeat of a running action. */
  updatedAtMs: z.number(),
  actor: z.string(),
  via: z.enum(['console', 'control', 'api']),
  /** The node that ran the action. */
  node: z.string(),
  title: z.string(),
  state: z.enum(['running', 'done', 'failed', 'stopped']),
  /** What the action is waiting for, or its result. */
  text: z.string(),
  /** Progress from 0 to 1, if known. */
  share: z.number().optional(),
  /** True if version 3.0.0 copied the entry from an abandoned history. */
  isAbandoned: z.boolean().optional(),
  /** Set for an action that can be paused and resumed. */
  action: z.unknown().optional()
})

export type AuditEntry = z.output<typeof entrySchema>

/** The collections of the audit log and of the console. */
export const operatorRecords = {
  /** Keyed by id. Entries expire, but user erasure does not remove them. */
  audit: collection({
    name: 'audit',
    schema: entrySchema,
    holds: 'content',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Audit entries for API keys, stored separately so that they cannot hide a running action. */
  auditOfKeys: collection({
    name: 'audit-api',
    schema: entrySchema,
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Entries stored in another set while the audit log's set was down, by collection and id. */
  divertedAudit: collection({
    name: 'local-audit',
    schema: entrySchema,
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** A single record that is rewritten with every audit entry. */
  auditHead: collection({
    name: 'audit-head',
    schema: z.string(),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /**
   * Webhook URLs and secrets, keyed by the `record` field in `events.webhooks`. Back ends and
   * viewers can read settings, but not this collection.
   */
  webhook: collection({
    name: 'sink-webhook',
    schema: z.object({ url: z.string(), secret: z.string() }),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'secret'
  }),
  /**
   * The API keys that an administrator has created, by their hashes. The administrator is the owner
   * of the record.
   */
  ownKey: collection({
    name: 'own-key',
    schema: z.literal(0),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'owner',
    export: 'operational'
  }),
  /** Alerts whose condition is currently true. */
  openAlert: collection({
    name: 'open-alert',
    schema: storedAlert,
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Resolved alerts. */
  pastAlert: collection({
    name: 'past-alert',
    schema: storedAlert,
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Stop requests from other entry points, keyed by the id of the action to stop. */
  stoppedTask: collection({
    name: 'stopped-task',
    schema: z.boolean(),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  })
}

export const webhookOwner = '#sink-webhooks'
