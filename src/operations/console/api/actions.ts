/** The changes that the page can request. The page imports only the types. */

import { userRoles } from '@ringset/protocol/records'
import { isScope } from '@ringset/routing-table/access'
import { z } from 'zod'

const nameRule =
  'a name has up to 64 letters, digits and hyphens, and starts with a letter or digit'
const id = z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/, nameRule)
const uid = z.string().min(1).max(64, 'a name or user ID has at most 64 characters')
const keyName = z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._:-]{0,63}$/, nameRule)
const scopes = z
  .array(z.string().refine(isScope, 'is not a scope'))
  .min(1, 'choose at least one scope')
  .max(64)
  .readonly()
const role = z.enum(userRoles)
const text = z.string().max(256, 'an entry is too long: use at most 256 characters')
/** The rate limit on starting moves; unlimited if absent. */
const perSecond = z.number().min(1).max(10_000).optional()

/** A server API method that has a `confirmation`, such as `banUser`. */
const apiAction = z.strictObject({ do: z.literal('call'), method: id, request: z.looseObject({}) })
export type ApiAction = z.infer<typeof apiAction>

const settingsAction = z.discriminatedUnion('do', [
  z.strictObject({
    do: z.literal('setting'),
    name: id,
    /** The value in YAML; if absent, the setting reverts to the file's value. */
    value: z.string().max(8_192, 'the value is too long: use at most 8,192 characters').optional(),
    /** Accepts a duration or size outside its usual range. */
    force: z.boolean().optional(),
    /** Whether the confirmed plan included a deletion. */
    deletes: z.boolean().optional()
  }),
  z.strictObject({
    do: z.literal('roll-back'),
    /** The version of the settings to restore, or 0 for the configuration file's values. */
    version: z.uint32(),
    /** The version that the confirmed plan started from. */
    presentVersion: z.uint32().optional(),
    deletes: z.boolean().optional()
  }),
  /** Rolls the settings back to before the change that deletes data. */
  z.strictObject({ do: z.literal('cancel-deletion') }),
  z.strictObject({ do: z.enum(['default-group', 'pause-sink']), name: uid, on: z.boolean() }),
  z.strictObject({ do: z.literal('remove-sink'), name: id }),
  z.strictObject({ do: z.literal('key-scopes'), name: keyName, scopes })
])
export type SettingsAction = z.infer<typeof settingsAction>

const fault = z.enum(['kill', 'pause', 'cut', 'restore'])
export type Fault = z.infer<typeof fault>

const labCommand = z.discriminatedUnion('do', [
  z.strictObject({ do: z.literal('traffic'), on: z.boolean() }),
  z.strictObject({ do: fault, node: id })
])
export type LabCommand = z.infer<typeof labCommand>

export const action = z.discriminatedUnion('do', [
  // A new set's name becomes the prefix of its node and directory names.
  z.strictObject({
    do: z.literal('add-set'),
    set: z
      .string()
      .regex(/^[A-Za-z0-9][A-Za-z0-9_-]{0,59}$/)
      .optional(),
    perSecond
  }),
  z.strictObject({ do: z.literal('remove-set'), set: id, perSecond }),
  z.strictObject({
    do: z.literal('move'),
    slots: z.string().max(200, 'the list of slots is too long: use ranges, or move them in parts'),
    set: id,
    perSecond
  }),
  z.strictObject({ do: z.literal('rebalance'), perSecond }),
  z.strictObject({
    do: z.literal('lead'),
    /** The set id, or an empty string for the arbiter group. */
    set: id.or(z.literal('')),
    replica: z.int().min(1).max(255)
  }),
  z.strictObject({ do: z.enum(['drain', 'undrain']), gateway: id }),
  z.strictObject({ do: z.literal('backup') }),
  z.strictObject({ do: z.literal('compare') }),
  z.strictObject({ do: z.literal('trace'), uid, minutes: z.int().min(0).max(15) }),
  z.strictObject({ do: z.literal('revoke-key'), name: keyName }),
  apiAction,
  settingsAction,
  labCommand
])
export type Action = z.infer<typeof action>

/** A change with a secret in its request or its response. The audit log records only its title. */
export const issue = z.discriminatedUnion('do', [
  z.strictObject({ do: z.literal('invite'), user: text, name: text, role: role.optional() }),
  z.strictObject({ do: z.literal('reset'), uid, secondFactors: z.boolean() }),
  z.strictObject({
    do: z.literal('team-link'),
    limit: z.uint32(),
    days: z.int().min(1).max(90),
    prefix: text
  }),
  z.strictObject({
    do: z.literal('key'),
    name: keyName,
    scopes,
    tenant: text,
    /** The lifetime in days, or 0 for no expiry. */
    days: z.int().min(0).max(3_650)
  }),
  z.strictObject({
    do: z.literal('sink'),
    name: id,
    isNew: z.boolean(),
    /** If empty, an existing sink keeps its URL and secret. */
    url: z.string().max(1_000, 'the address is too long: use at most 1,000 characters'),
    types: z.array(text).readonly(),
    prefixes: z.array(text).readonly()
  })
])
export type Issue = z.infer<typeof issue>
