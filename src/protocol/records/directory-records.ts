import * as z from 'zod'
import { collection, exporters, keyIn } from './declaration.ts'
/** Reserved for the test users of `ringset node restart` and of drills, who need no profile. */
export const probePrefix = 'ringset-probe-'

export interface StoredProfile {
  name: string
  /** Empty until a handle is claimed. */
  handle: string
  status: string
  isListed: boolean
  /** Set until the first sign-in. */
  isInvited?: boolean | undefined
  isDeactivated?: boolean | undefined
  isBot?: boolean | undefined
  /** This field is only a label. The record `teamRecords.guest` decides who is a guest. */
  isGuest?: boolean | undefined
  picture?: { id: string; type: string; parts: number } | undefined
  /** The name and picture URL hash supplied by the last sign-in, unless the user overrode them. */
  provided: { name?: string | undefined; picture?: string | undefined }
}

const profileSchema: z.ZodType<StoredProfile> = z.looseObject({
  name: z.string(),
  handle: z.string(),
  status: z.string(),
  isListed: z.boolean(),
  isBot: z.boolean().optional(),
  picture: z.object({ id: z.string(), type: z.string(), parts: z.int() }).optional(),
  provided: z.looseObject({ name: z.string().optional(), picture: z.string().optional() })
})

/** Names for which the index may have entries, and handles for which the user may have claims. */
const namesSchema = z.array(z.object({ name: z.string(), handle: z.string() }))

export type Names = z.output<typeof namesSchema>

const access = { read: exporters, write: ['admin'] }

/** A picture in Base64, split into chunks with keys 0, 1, 2 … */
const picture = collection({
  name: 'profile-picture',
  atQuota: 'rationed',
  schema: z.string(),
  holds: 'content',
  grantsAccess: false,
  access,
  erasure: 'owner',
  export: 'derived'
})

/** The collections of the directory. */
export const directoryRecords = {
  /** One record for each user. Routers check that it exists. */
  profile: collection({
    name: 'profile',
    atQuota: 'rationed',
    schema: profileSchema,
    holds: 'content',
    grantsAccess: true,
    access,
    erasure: 'owner',
    export: {
      field: 'profile',
      json([record], { recordsOf }) {
        if (record === undefined) return null
        const { name, handle, status, isListed, picture: stored } = record.value
        const parts = new Map(recordsOf(picture).map(({ key, value }) => [Number(key), value]))
        const base64 = Array.from({ length: stored?.parts ?? 0 }, (_, i) => parts.get(i)).join('')
        return {
          name,
          handle,
          status,
          isListed,
          picture: stored ? { type: stored.type, base64 } : null
        }
      }
    }
  }),
  picture,
  /** Tasks that update the index and the claims. They must outlive the erasure of their user. */
  change: collection({
    name: 'profile-change',
    schema: namesSchema,
    holds: 'content',
    grantsAccess: false,
    hasTasks: true,
    access,
    erasure: 'service',
    export: 'derived'
  }),
  /**
   * A task for a user who was `given` a fallback handle because the set that owns the `wanted`
   * handle was down.
   */
  wantedHandle: collection({
    name: 'wanted-handle',
    schema: z.object({ wanted: z.string(), given: z.string() }),
    holds: 'copies',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'owner',
    export: 'operational'
  }),
  /** The task that migrates the people search index, and how far it has come. */
  termMigration: collection({
    name: 'term-migration',
    schema: z.object({ prefix: z.string(), after: z.string().optional(), isDone: z.boolean() }),
    holds: 'internal',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'operational'
  }),
  /** Maps a handle's skeleton (its normalized form) to the uid that has claimed it. */
  handle: collection({
    name: 'handle',
    schema: z.string(),
    holds: 'copies',
    grantsAccess: false,
    access,
    erasure: 'service',
    export: 'derived'
  }),
  /** The people search index. All data is stored in the keys. */
  person: collection({
    name: 'person',
    schema: z.literal(0),
    holds: 'content',
    grantsAccess: false,
    access,
    erasure: 'service',
    export: 'derived'
  })
}

export const profileKey = keyIn(directoryRecords.profile)

/** Separates the term and the uid of a `person`. It sorts first, so shorter terms come first. */
export const termSeparator = '  '

export function splitPersonKey(key: string): { term: string; uid: string } {
  const at = key.indexOf(termSeparator)
  return { term: key.slice(0, at), uid: key.slice(at + termSeparator.length) }
}
