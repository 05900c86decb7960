import { atKey, atMemberOrHome, atUser } from '#leader/requests/admit.ts'
import type { HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { writeCommand } from '#state/commands.ts'
import { listMentions, listThreads, readThread } from './thread-requests.ts'
import type { ThreadedSessions } from './threaded-sessions.ts'

export function threadHandlers(ports: SharedPorts & { readonly threaded: ThreadedSessions }) {
  const { parts, limits, routes, threaded } = ports
  return {
    THREAD: {
      admit: request => atMemberOrHome(ports, request),
      readLater: ({ payload }, done) => readThread(parts, payload, limits.pageBytes, done)
    },
    THREADS: {
      admit: request => atUser(ports, request),
      steps: ({ payload }) => listThreads(parts, threaded, payload)
    },
    MENTIONS: {
      admit: request => atUser(ports, request),
      steps: ({ payload }) => listMentions(parts, threaded, payload, limits.pageBytes)
    },
    THREAD_MARK: {
      admit(request) {
        const { uid, session } = request.payload
        routes.forUser(session, uid)
        return atKey(ports, request, uid)
      },
      command({ slot, slotEpoch, payload }) {
        const command = { slot, slotEpoch, homeSlot: routes.homeSlot(payload.session), ...payload }
        return writer => writeCommand(writer, 'markThread', command)
      }
    }
  } satisfies Partial<HandlerTable>
}
