/**
 * Yields every page of a paginated list.
 * @example
 * ```ts
 * for await (const { groups } of pagesOf(page => api.listGroups(page))) show(groups)
 * ```
 */
export async function* pagesOf<Page extends { readonly nextPageToken?: string | undefined }>(
  read: (request: { readonly pageToken: string | undefined }) => Promise<Page>
): AsyncGenerator<Page> {
  const pages = pagesAfter(async pageToken => {
    const page = await read({ pageToken })
    return { page, next: page.nextPageToken || undefined }
  })
  for await (const { page } of pages) yield page
}

interface CursorPage<Cursor> {
  readonly next?: Cursor | undefined
}

/**
 * Yields every page of a list in which each page has the cursor of the next. A page is read only
 * when the caller asks for it, so leaving the loop early costs no extra request.
 *
 * The list ends when `next` is undefined or equals `first`. That covers the lists in packets, which
 * use one value, `''` or `0`, for both "from the start" and "no more pages".
 * @param first the cursor of the first page.
 */
export function pagesAfter<Page extends CursorPage<string>>(
  read: (after: string | undefined) => Promise<Page>
): AsyncGenerator<Page>
export function pagesAfter<Page extends CursorPage<string>>(
  read: (after: string) => Promise<Page>,
  first: string
): AsyncGenerator<Page>
export function pagesAfter<Page extends CursorPage<number>>(
  read: (after: number) => Promise<Page>,
  first: number
): AsyncGenerator<Page>
export async function* pagesAfter<Cursor, Page extends CursorPage<Cursor>>(
  read: (after: Cursor) => Promise<Page>,
  first?: Cursor
): AsyncGenerator<Page> {
  let after = first
  do {
    const page = await read(after as Cursor)
    yield page
    after = page.next
  } while (after !== undefined && after !== first)
}
