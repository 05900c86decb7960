import * as z from 'zod'
import { collection } from './declaration.ts'

const storedAlert = z.object({
  /** The code of its health check. */
  name: z.string(),
  subject: z.string(),
  severity: z.enum(['warning', 'critical']),
  text: z.string(),
  remedy: z.string(),
  beganAtMs: z.number(),
  /** False while its condition has not lasted long enough. */
  firing: z.boolean(),
  endedAtMs: z.number().optional()
})

export type Alert = Readonly<z.output<typeof storedAlert>>

const entrySchema = z.object({
  /** Its key. Later entries sort first. */
  id: z.string(),
  atMs: z.number(),
  /** The last heartbeat of a running action. */
  updatedAtMs: z.number(),
  actor: z.string(),
  via: z.enum(['console', 'control', 'api']),
  /** The node that has run it. */
  node: z.string(),
  title: z.string(),
  state: z.enum(['running', 'done', 'failed', 'stopped']),
  /** What it waits for, or its result. */
  text: z.string(),
  /** Progress from 0 to 1, if known. */
  share: z.number().optional(),
  /** Version 3.0.0 copied the entry from an abandoned history. */
  isAbandoned: z.boolean().optional(),
  /** Set for an action that can be paused and resumed. */
  action: z.unknown().optional()
})

export type AuditEntry = z.output<typeof entrySchema>

/** The collections of the audit log and of the console. */
export const operatorRecords = {
  /** Keyed by id. Entries expire, but user erasure does not remove them. */
  audit: collection({ name: 'audit', schema: entrySchema, erasure: 'kept', export: 'operational' }),
  /** Audit entries for API keys, stored separately so that they cannot hide a running action. */
  auditOfKeys: collection({
    name: 'audit-api',
    schema: entrySchema,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Entries stored in another set while the audit log's set was down, by collection and id. */
  divertedAudit: collection({
    name: 'local-audit',
    schema: entrySchema,
    erasure: 'kept',
    export: 'operational'
  }),
  /** One record, written with each entry. */
  auditHead: collection({
    name: 'audit-head',
    schema: z.string(),
    erasure: 'kept',
    export: 'operational'
  }),
  /**
   * Keyed by `record` of `events.webhooks`. Back ends and viewers can read settings, but not this.
   */
  webhook: collection({
    name: 'sink-webhook',
    schema: z.object({ url: z.string(), secret: z.string() }),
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
    erasure: 'owner',
    export: 'operational'
  }),
  /** Alerts whose condition holds. */
  openAlert: collection({
    name: 'open-alert',
    schema: storedAlert,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Resolved alerts. */
  pastAlert: collection({
    name: 'past-alert',
    schema: storedAlert,
    erasure: 'kept',
    export: 'operational'
  }),
  /** The key is the id of an action that another entry point asks to stop. */
  stoppedTask: collection({
    name: 'stopped-task',
    schema: z.boolean(),
    erasure: 'kept',
    export: 'operational'
  })
}

export const webhookOwner = '#sink-webhooks'
