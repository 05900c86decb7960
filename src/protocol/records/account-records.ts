import * as z from 'zod'
import { collection, exporters } from './declaration.ts'

/** User roles, ordered by privilege. */
export const userRoles = ['none', 'viewer', 'administrator'] as const

export type UserRole = (typeof userRoles)[number]

export const factor = z.object({
  id: z.string(),
  kind: z.enum(['passkey', 'totp']),
  name: z.string().describe('For a passkey: the browser that registered it.'),
  createdAtMs: z.number()
})

export type Factor = z.output<typeof factor>

const factorSecrets = z.looseObject({
  /**
   * A random value, set when the first factor is added. Tickets and sign-ins store it once the user
   * has verified a factor.
   */
  epoch: z.string(),
  totp: z.object({ secret: z.string(), usedStep: z.number() }).optional(),
  /** Hashes of the unused recovery codes. */
  recovery: z.array(z.string()),
  /**
   * TOTP time steps whose codes are invalidated. A clock-skew error tells the caller that a code is
   * valid at another time, so that code must never be accepted.
   */
  voidSteps: z.array(z.number()).optional(),
  wrongCodes: z.number(),
  pausedUntilMs: z.number()
})

export type FactorSecrets = z.output<typeof factorSecrets>

const passkey = z.object({
  id: z.string(),
  publicKey: z.string(),
  counter: z.number(),
  origin: z.string()
})

export type Passkey = z.output<typeof passkey>

const account = z.looseObject({
  /**
   * A random id. Tokens and renewal secrets carry it, so changing it invalidates them. See
   * `noAccountId`.
   */
  id: z.string().optional(),
  /** The display name, from the invitation or the identity provider. */
  name: z.string().default(''),
  role: z.enum(userRoles).catch('none'),
  createdAtMs: z.number(),
  /** The address with which the user signs in, if the uid is opaque. */
  userName: z.string().optional(),
  /** Set for the users of an identity provider, who have no password. */
  provider: z.object({ issuer: z.string(), subject: z.string() }).optional(),
  passwordHash: z.string().optional(),
  factors: z.array(factor).optional(),
  /** Set while the account has a second factor. */
  factorSecrets: factorSecrets.optional(),
  /**
   * True if the latest link was issued to an API key that cannot assign roles. Whoever has that key
   * may know the password.
   */
  isOfNarrowKey: z.boolean().optional(),
  /** Set if the password was chosen with a link that an API key created. */
  keyStamp: z.string().optional(),
  /** True if the uid had no conversations when it was first invited. */
  isOfNewUser: z.boolean().optional(),
  /** The name of the inviting administrator, kept until the invitation is accepted. */
  inviter: z.string().optional(),
  /** The link with which the user can choose a password. */
  link: z
    .object({
      hash: z.string(),
      createdAtMs: z.number().optional(),
      expiresAtMs: z.number(),
      isReset: z.boolean(),
      /**
       * The link's creator. The link works only while its creator is still allowed to create it.
       */
      creatorUid: z.string().optional(),
      keyHash: z.string().optional(),
      keyStamp: z.string().optional(),
      /** The team link that created this link. Revoking the team link also revokes this link. */
      teamLink: z.object({ owner: z.string(), id: z.string() }).optional()
    })
    .optional()
})

export type Account = z.output<typeof account>

/** Placeholder for an account that needs a new link after a restore. No code matches it. */
export const voidLink = { hash: 'void', expiresAtMs: 0 } as const

/** The link of a revoked invitation. No code matches it. */
export const revokedLink = { hash: 'revoked', expiresAtMs: 0, isReset: false } as const

const ticketFacts = z.object({
  /** The ticket is valid only while the password has this hash. */
  passwordHash: z.string(),
  issuedAtMs: z.number(),
  /** Set if the user is already signed in, and is only changing their factors. */
  signInId: z.number().optional(),
  deviceName: z.string().optional(),
  deviceKey: z.string().optional()
})

export type TicketFacts = z.output<typeof ticketFacts>

const ticket = ticketFacts.extend({
  /**
   * The account's factor epoch, once a factor is verified. Until then, it is a random value, which
   * becomes the epoch if the user adds a first factor.
   */
  epoch: z.string(),
  challenge: z.string(),
  /** The secret for enrolling a new authenticator app. */
  totpSecret: z.string(),
  /**
   * The hash of the `attempt` that has signed in with this ticket. Only that attempt can use it
   * again.
   */
  finishedBy: z.string().optional(),
  /** The id of the sign-in that this attempt started. A retry always gets the same sign-in. */
  finishedAs: z.number().optional()
})

export type StoredTicket = z.output<typeof ticket>

/** The position of a renewal secret in its sign-in's rotation sequence. */
export const generationSchema = z.object({ step: z.number(), id: z.string(), atMs: z.number() })

export type Generation = z.output<typeof generationSchema>

const signIn = z.object({
  name: z.string(),
  address: z.string(),
  lastUsedAtMs: z.number(),
  /** The role from the latest claims. */
  role: z.enum(userRoles).catch('none'),
  isRoleWithdrawn: z.boolean().optional(),
  used: generationSchema.optional(),
  proof: z.string().optional(),
  session: z.string().optional(),
  /** The identity provider did not ask the user for credentials. */
  isResumed: z.boolean().optional()
})

export type StoredSignIn = z.output<typeof signIn>

/** Each list is ordered newest first. Devices and names are stored as hashes. */
const knownSources = z.looseObject({
  devices: z.array(z.string()),
  networks: z.array(z.string()),
  names: z.array(z.string())
})

/** The collections of accounts and sign-ins. */
export const accountRecords = {
  /** One record for each user. */
  account: collection({
    name: 'account',
    atQuota: 'rationed',
    schema: account,
    holds: 'content',
    grantsAccess: true,
    credentials: {
      passwordHash: { title: 'passwords' },
      solePassword: { title: 'passwords' },
      factors: { title: 'second factors' },
      'factorSecrets.recovery': { title: 'recovery codes' },
      'link.hash': { title: 'invitation and reset links' }
    },
    keyStamps: { keyStamp: 'accounts', 'link.keyStamp': 'invitation and reset links' },
    access: {
      read: exporters,
      fields: ['name', 'userName', 'role', 'provider', 'createdAtMs', 'factors']
    },
    erasure: 'owner',
    export: {
      field: 'account',
      json([record], { timeOf }) {
        if (record === undefined) return null
        const { name, userName, role, provider = null, createdAtMs, factors = [] } = record.value
        const secondFactors = factors.map(factor => ({
          kind: factor.kind,
          name: factor.name,
          createdAt: timeOf(factor.createdAtMs)
        }))
        return { name, userName, role, provider, secondFactors, createdAt: timeOf(createdAtMs) }
      }
    }
  }),
  /**
   * The address behind an opaque uid. It is written first, so that an erasure finds `opaqueUid`.
   */
  userName: collection({
    name: 'user-name',
    schema: z.string(),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'owner',
    export: 'derived'
  }),
  /** The opaque uid of the address that owns the record. */
  opaqueUid: collection({
    name: 'opaque-uid',
    schema: z.string(),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'service',
    export: 'derived'
  }),
  /** An index of all accounts, keyed by uid. */
  list: collection({
    name: 'account-list',
    schema: z.unknown(),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'service',
    export: 'derived'
  }),
  /** The key is a hash of the e-mail address that the identity provider has verified. */
  address: collection({
    name: 'local-address',
    schema: z.literal(0),
    holds: 'secrets',
    grantsAccess: false,
    erasure: 'owner',
    export: 'operational'
  }),
  /** Passkeys, keyed by factor id. */
  passkey: collection({
    name: 'passkey',
    schema: passkey,
    holds: 'secrets',
    grantsAccess: false,
    erasure: 'owner',
    export: 'secret'
  }),
  /** Exists while the password is being changed. */
  passwordChange: collection({
    name: 'password-change',
    schema: z.object({}),
    holds: 'secrets',
    grantsAccess: false,
    erasure: 'owner',
    export: 'operational'
  }),
  /** The factor epoch at which each sign-in passed its second factor. */
  factorProof: collection({
    name: 'factor-proof',
    schema: z.string(),
    holds: 'secrets',
    grantsAccess: false,
    erasure: 'owner',
    export: 'secret'
  }),
  /** A sign-in that has passed the password check and awaits the second factor. */
  ticket: collection({
    name: 'ticket',
    schema: ticket,
    holds: 'secrets',
    grantsAccess: false,
    credentials: { challenge: { title: 'unfinished sign-ins', deletes: 'record' } },
    erasure: 'owner',
    export: 'secret'
  }),
  /** Maps an identity provider session to its uid. */
  providerSession: collection({
    name: 'provider-session',
    schema: z.string(),
    holds: 'secrets',
    grantsAccess: false,
    erasure: 'service',
    export: 'operational'
  }),
  /** A single record that lists the devices and networks from which the user has signed in. */
  knownSource: collection({
    name: 'known-source',
    schema: knownSources,
    holds: 'secrets',
    grantsAccess: false,
    access: { read: exporters, fields: ['networks'] },
    erasure: 'owner',
    export: {
      field: 'knownNetworks',
      json: records => records.flatMap(({ value }) => value.networks)
    }
  }),
  /** Maps each user name that the operator's service has accepted to its uid. */
  knownName: collection({
    name: 'known-name',
    schema: z.string(),
    holds: 'secrets',
    grantsAccess: false,
    erasure: 'service',
    export: 'derived'
  }),
  /** One record per signed-in device, keyed by the time of the sign-in. */
  signIn: collection({
    name: 'sign-in',
    schema: signIn,
    holds: 'content',
    grantsAccess: true,
    hasTasks: true,
    access: { read: exporters, fields: ['name', 'address', 'lastUsedAtMs'] },
    erasure: 'owner',
    export: {
      field: 'signIns',
      json: (records, { timeOf }) =>
        records
          // Skip empty records: a sign-out empties the record before deleting it.
          .filter(({ value }) => value.lastUsedAtMs > 0)
          .map(({ key, value }) => ({
            name: value.name,
            address: value.address,
            signedInAt: timeOf(Number(key)),
            lastUsedAt: timeOf(value.lastUsedAtMs)
          }))
    }
  })
}
