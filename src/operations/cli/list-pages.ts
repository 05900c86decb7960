import { pagesOf } from '@ringset/base/async'
import { exitCodes } from './failure.ts'
import { note } from './terminal.ts'

interface ListPage {
  readonly nextPageToken?: string | undefined
  readonly isPartial: boolean
}

/** Like `pagesOf`. A partial list prints a note and sets an exit code that scripts can check. */
export async function* listPages<Page extends ListPage>(
  read: Parameters<typeof pagesOf<Page>>[0]
): AsyncGenerator<Page> {
  let isPartial = false
  for await (const page of pagesOf(read)) {
    isPartial ||= page.isPartial
    yield page
  }
  if (isPartial) notePartial()
}

/** Reports that a list is incomplete, on stderr and in the exit code. */
export function notePartial(): void {
  note('the list is partial, because a set is down; see `ringset status`')
  process.exitCode = exitCodes.degraded
}
