import { groupCommands } from '#conversation/groups/state/group-commands.ts'
import type { Term } from '#conversation/term.ts'
import { atKey, atMemberOrHome, atUser } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable } from '#kernel/leader/requests/handler.ts'
import { listMentions, listThreads, readThread } from './thread-requests.ts'
import type { ThreadedSessions } from './threaded-sessions.ts'

export function threadHandlers(term: Term & { readonly threaded: ThreadedSessions }) {
  const { limits, routes, threaded } = term
  return {
    THREAD: {
      admit: request => atMemberOrHome(term, request),
      readLater: ({ payload }, done) => readThread(term, payload, limits.pageBytes, done)
    },
    THREADS: {
      admit: request => atUser(term, request),
      steps: ({ payload }) => listThreads(term, threaded, payload)
    },
    MENTIONS: {
      admit: request => atUser(term, request),
      steps: ({ payload }) => listMentions(term, threaded, payload, limits.pageBytes)
    },
    THREAD_MARK: {
      admit(request) {
        const { uid, session } = request.payload
        routes.forUser(session, uid)
        return atKey(term, request, uid)
      },
      command({ slot, slotEpoch, payload }) {
        const command = { slot, slotEpoch, homeSlot: routes.homeSlot(payload.session), ...payload }
        return writer => groupCommands.markThread.write(writer, command)
      }
    }
  } satisfies Partial<HandlerTable>
}
