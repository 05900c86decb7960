import { namesOfSession } from '@ringset/protocol'
import { inRange, type Methods } from '@ringset/services/api'
import { importConversation } from './import-conversation.ts'
import { importLimits, importMessages, uidsOf } from './import-messages.ts'
import { importUser } from './import-user.ts'
import { byPrecedence } from './precedence.ts'

export const importMethods = {
  importUsers: {
    audit: {
      of: 'all',
      title: ({ dryRun, users, source }) =>
        dryRun ? undefined : `Import ${users.length} users from ${source.slice(0, 16)}`
    },
    names: ({ prefix, users }) => [prefix, ...users.flatMap(({ uid }) => uid ?? [])],
    async run({ prefix, source, dryRun, users: people }, call) {
      const users: Awaited<ReturnType<typeof importUser>>[] = []
      // Import sequentially, because two people may want the same name.
      for (const [i, person] of [...people.entries()].sort((a, b) => byPrecedence(a[1], b[1])))
        users[i] = await importUser(call, { ...person, prefix, source }, dryRun)
      return { users, signIn: call.config.entry.signIn }
    }
  },
  importConversation: {
    audit: {
      of: 'all',
      title: ({ dryRun, id, source }) =>
        dryRun ? undefined : `Import conversation ${id.slice(0, 40)} from ${source.slice(0, 16)}`
    },
    names: ({ prefix, members }) => [prefix, ...members],
    run: (request, call) => importConversation(call, request)
  },
  importMessages: {
    // No audit entry is needed, because this call continues `ImportConversation`.
    audit: { of: 'all', title: () => undefined },
    authors: ({ messages }) => messages.flatMap(one => uidsOf({ ...one, leaving: [] })),
    names: ({ prefix, session, messages }) => [
      prefix,
      ...namesOfSession(session),
      ...messages.flatMap(one => [...uidsOf(one), ...(one.unreadBy ?? [])])
    ],
    run(request, call) {
      const count = request.messages.length + request.skipped.length
      inRange('the number of messages', count, 0, importLimits.messages)
      return importMessages(call, request)
    }
  }
} satisfies Partial<Methods>
