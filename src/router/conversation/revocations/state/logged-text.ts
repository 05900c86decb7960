import { parseSession } from '@ringset/protocol'
import type { Message } from '@ringset/protocol/packets'
import { revoked } from '@ringset/protocol/records'
import type { GroupRef } from '#conversation/groups/state/groups.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'

/** Reads the row that `logEdit` or `logRecall` needs, for a `ReadPlan`. */
export function readLogged(
  { revocations }: RouterState,
  rows: RowReader,
  { slot, session }: GroupRef,
  { kind, message }: { readonly kind: 'edit' | 'recall'; readonly message: Message }
): void {
  revocations.newest(rows, slot, { kind, ...textOf(session, message), ...revoked })
}

/** How the revocation log names the text of a message. */
export function textOf(session: string, { msgid, atMs: createdAtMs }: Message) {
  return { name: parseSession(session).routingKey, subject: `${session}#${msgid}`, createdAtMs }
}
