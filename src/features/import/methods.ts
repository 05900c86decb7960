import { inRange, type Methods } from '@ringset/services/api'
import { importConversation } from './import-conversation.ts'
import { importLimits, importMessages, uidsOf } from './import-messages.ts'
import { importUser } from './import-user.ts'
import { byPrecedence } from './precedence.ts'

export const importMethods = {
  importUsers: {
    callers: [],
    reveals: 'anything',
    names: {
      source: 'text',
      prefix: 'name',
      users: users => users.flatMap(({ uid }) => uid ?? [])
    },
    retry: 'safe',
    paging: 'whole',
    example: { request: ({ name }) => ({ source: 'example', users: [{ id: name, name }] }) },
    audit: {
      of: 'all',
      title: ({ dryRun, users, source }) =>
        dryRun ? undefined : `Import ${users.length} users from ${source.slice(0, 16)}`
    },
    async run({ prefix, source, dryRun, users: people }, call) {
      const users: Awaited<ReturnType<typeof importUser>>[] = []
      // Import sequentially, because two people may want the same name.
      for (const [i, person] of [...people.entries()].sort((a, b) => byPrecedence(a[1], b[1])))
        users[i] = await importUser(call, { ...person, prefix, source }, dryRun)
      return { users, signIn: call.config.entry.signIn }
    }
  },
  importConversation: {
    callers: [],
    reveals: 'anything',
    names: {
      source: 'text',
      prefix: 'name',
      members: 'user',
      former: 'text',
      title: 'text',
      description: 'text'
    },
    retry: 'safe',
    paging: 'whole',
    example: {
      request: ({ name, uid, peer }) => ({
        source: 'example',
        id: name,
        name,
        members: [uid, peer]
      })
    },
    audit: {
      of: 'all',
      title: ({ dryRun, id, source }) =>
        dryRun ? undefined : `Import conversation ${id.slice(0, 40)} from ${source.slice(0, 16)}`
    },
    run: (request, call) => importConversation(call, request)
  },
  importMessages: {
    callers: [],
    reveals: 'anything',
    names: {
      source: 'text',
      prefix: 'name',
      session: 'session',
      messages: messages => messages.flatMap(one => [...uidsOf(one), ...(one.unreadBy ?? [])])
    },
    retry: 'safe',
    paging: 'whole',
    example: {
      after: 'importConversation',
      request: ({ name, session, uid, text }) => ({
        source: 'example',
        id: name,
        session,
        messages: [{ position: 1, from: uid, atMs: 1_000, text }]
      })
    },
    // No audit entry is needed, because this call continues `ImportConversation`.
    audit: { of: 'all', title: () => undefined },
    authors: ({ messages }) => messages.flatMap(one => uidsOf({ ...one, leaving: [] })),
    run(request, call) {
      const count = request.messages.length + request.skipped.length
      inRange('the number of messages', count, 0, importLimits.messages)
      return importMessages(call, request)
    }
  }
} satisfies Partial<Methods>
