import { secretFields } from '@ringset/protocol/server'
import { recordCommands } from '#conversation/records/state/record-commands.ts'
import type { Term } from '#conversation/term.ts'
import { commit, retry } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { untilNewTable } from '#kernel/leader/tasks.ts'

/** Starts a set's revocation log, or adds the secrets and the edits that it does not cover yet. */
export function* startRevocationLog(term: Term): Steps {
  const { machine, rows } = term
  const logged = machine.revocations.secrets(rows)
  const added = secretFields.filter(
    field => !logged.some(one => one.collection === field.collection && one.path === field.path)
  )
  const secrets = [...logged, ...added]
  if (added.length > 0)
    yield* retry(() => commit(term, recordCommands.startRevocationLog, { secrets }))
  if (!machine.revocations.logsEdits(rows))
    yield* retry(() => commit(term, recordCommands.logEdits, {}))
  yield untilNewTable
}
