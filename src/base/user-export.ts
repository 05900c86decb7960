import { visibleJson } from './visible-json.ts'

/** A response of `ExportUser`. */
export interface ExportPage {
  readonly user?: object | undefined
  readonly conversations: readonly object[]
  readonly messages: readonly object[]
  readonly roomMessages: readonly object[]
  readonly nextPageToken?: string | undefined
  readonly isPartial: boolean
}

const lists = ['conversations', 'messages', 'roomMessages'] as const

/**
 * Writes the document that docs/operate/user-data.md describes, with a line for each entry. Only
 * one page is in memory at a time. Resolves with whether a set was down.
 */
export async function writeExport(
  read: (pageToken?: string) => Promise<ExportPage>,
  write: (text: string) => unknown
): Promise<{ isPartial: boolean }> {
  let page = await read()
  const exportedAt = new Date().toISOString()
  const head = { format: 'ringset-user-export', version: 1, exportedAt, user: page.user }
  await write(visibleJson(head).slice(0, -1))
  let isPartial = false
  for (const [i, name] of lists.entries()) {
    await write(`,\n"${name}":[`)
    for (let count = 0; ; page = await read(page.nextPageToken)) {
      await write(page[name].map(one => `${count++ > 0 ? ',' : ''}\n${visibleJson(one)}`).join(''))
      isPartial ||= page.isPartial
      const hasLaterList = lists.slice(i + 1).some(later => page[later].length > 0)
      if (hasLaterList || page.nextPageToken === undefined) break
    }
    await write('\n]')
  }
  await write(`,\n"isPartial":${isPartial}}\n`)
  return { isPartial }
}
