import { RingsetError } from '@ringset/base'
import type { ApiPorts } from './method.ts'
import { openText, sealText } from './sealed-text.ts'

const purpose = 'page token'

/**
 * Encrypts a page cursor, because it can name a conversation outside the caller's tenant.
 * @param list identifies the list. `pageCursorOf` accepts the token only for the same list.
 */
export function pageTokenOf({ tokenKeys }: ApiPorts, position: string, list = ''): string {
  return sealText({ secrets: tokenKeys.value, purpose, subject: list }, position)
}

/**
 * Reads the page of `list` that the token names, and replaces its cursor `next` by the token of the
 * following page. Rejects with BAD_REQUEST.
 */
export async function listPage<Page extends { readonly next?: string | undefined }>(
  ports: ApiPorts,
  list: string,
  token: string | undefined,
  read: (after: string | undefined) => Promise<Page>
) {
  const { next, ...page } = await read(pageCursorOf(ports, token, list) || undefined)
  return { ...page, nextPageToken: next && pageTokenOf(ports, next, list) }
}

/** Decrypts a token's page cursor. Returns an empty string without a token. Throws BAD_REQUEST. */
export function pageCursorOf(
  { tokenKeys }: ApiPorts,
  token: string | undefined,
  list = ''
): string {
  if (!token) return ''
  const cursor = openText({ secrets: tokenKeys.value, purpose, subject: list }, token)
  if (cursor !== undefined) return cursor
  throw new RingsetError('BAD_REQUEST', 'pageToken must come from a previous response')
}
