import { createHash } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import type { ServiceContext } from '@ringset/services/foundation'

/** Identifies a person or conversation in the source system. */
export interface Origin {
  /** The prefix of the target tenant. */
  readonly prefix: string
  readonly source: string
  readonly id: string
}

/** The record key for an origin. Throws BAD_REQUEST. */
export function originKey(context: ServiceContext, { prefix, source, id }: Origin): string {
  if (context.directory.prefixOf(prefix) !== prefix)
    throw new RingsetError('BAD_REQUEST', '`prefix` must be the prefix of a tenant')
  if (/^[a-z][a-z0-9]{0,15}$/.test(source) && /^[\w-]{1,40}$/.test(id))
    return `${prefix}#import/${source}/${id}`
  throw new RingsetError(
    'BAD_REQUEST',
    '`source` can contain up to 16 characters from a-z and 0-9; `id` can contain up to 40 ' +
      'letters, digits, _ and -'
  )
}

/** Returns a short name that is unique to the origin. */
export function uniqueName({ source, id }: Origin): string {
  return `${source}-${createHash('sha256').update(id).digest('hex').slice(0, 12)}`
}

/** The concurrency option for `pMap`. */
export const requestsAtOnce = { concurrency: 200 } as const
