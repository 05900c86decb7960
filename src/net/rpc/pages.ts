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
  let pageToken: string | undefined
  do {
    const page = await read({ pageToken })
    yield page
    pageToken = page.nextPageToken
  } while (pageToken)
}
