import type { Chat } from '../model/chat.ts'
import { Rings } from './icons.tsx'

/** Visible from an interruption of the connection until all messages are sent. */
export function Banner({ chat }: { readonly chat: Chat }) {
  const interruption = chat.connection.interruption.value
  const { waiting } = chat.outbox
  const messages = waiting === 1 ? 'one message' : `${waiting} messages`
  return (
    <div class="banner" role="status" data-shown={interruption !== undefined}>
      {interruption && (
        <p>
          <Rings class={interruption} />
          {interruption === 'disconnected'
            ? 'No connection. Messages are sent later.'
            : `Connected again. Sending ${messages}…`}
          {interruption === 'disconnected' && (
            <button type="button" class="text-button" onClick={() => chat.client.reconnect()}>
              Try now
            </button>
          )}
        </p>
      )}
    </div>
  )
}
