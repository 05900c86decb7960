import type { ClientEvents } from './api.ts'
import { callable, oneOf } from './arguments.ts'
import type { Conversations } from './conversations/conversations.ts'
import type { Emitter } from './emitter.ts'
import type { Consumer } from './receiving/deliveries.ts'
import type { Receiver } from './receiving/receiver.ts'

interface EventSources {
  readonly events: Emitter<ClientEvents>
  readonly receiver: Receiver
  readonly conversations: Conversations
  uid(): string
  /** Whether this tab of a browser emits `notify`. */
  notifies(): boolean
}

const names: Readonly<Record<keyof ClientEvents, true>> = {
  message: true,
  notify: true,
  state: true,
  reset: true,
  outgoing: true,
  read: true,
  delivered: true,
  signal: true,
  presence: true,
  visibility: true,
  conversation: true
}
const eventName = oneOf(Object.keys(names))
const listenerRule = callable<(value: never) => unknown>()

/**
 * Adds a listener of the application and returns a function that removes it. Throws
 * INVALID_ARGUMENT, also for an unknown event: its listener would never be called.
 */
export function listen(
  sources: EventSources,
  event: keyof ClientEvents,
  listener: (value: never) => unknown
): () => void {
  eventName(event, 'on.event')
  listenerRule(listener, 'on.listener')
  const { events, receiver, conversations } = sources
  if (event === 'message') return receiver.add(listener as Consumer)
  const remove = events.on(event, listener as (value: unknown) => unknown)
  if (event !== 'notify' && event !== 'conversation') return remove
  // They get messages even if there is no other listener.
  const stop = receiver.add(message => {
    if (event === 'conversation') {
      conversations.received(message)
      return
    }
    const isNew = message.attempt === 1 && message.from !== sources.uid()
    if (isNew && sources.notifies()) events.emit('notify', message)
  })
  return () => {
    remove()
    stop()
  }
}
