import { isMissedRange, lastBefore } from '@ringset/protocol'
import { callable, oneOf } from '@ringset/protocol/arguments'
import { type Summary, summaryIn } from '@ringset/protocol/content'
import { disappearanceIn, expiryIn, isContent, type Message } from '@ringset/protocol/packets'
import type { ClientEvents } from './api.ts'
import type { Call } from './calls.ts'
import { updateOf } from './conversations/amendments.ts'
import type { Conversations } from './conversations/conversations.ts'
import type { Presence } from './conversations/presence.ts'
import type { ThreadList } from './conversations/thread-list.ts'
import type { Emitter } from './emitter.ts'
import { groupEventOf } from './groups/group-state.ts'
import type { LiveConversations } from './live/live-conversation.ts'
import type { Consumer } from './receiving/deliveries.ts'
import { ReceivedMessage } from './receiving/received-message.ts'
import type { Receiver } from './receiving/receiver.ts'
import type { DeviceStart } from './store/device.ts'
import type { MessageStore } from './store/message-store.ts'

export interface EventSources {
  readonly events: Emitter<ClientEvents>
  readonly receiver: Receiver
  readonly conversations: Conversations
  readonly presence: Presence
  readonly live: LiveConversations
  readonly threads: ThreadList
  store(): MessageStore | undefined
  readonly call: Call
  readonly start: Pick<DeviceStart, 'takeEarlyReset'>
  uid(): string
  /** Whether this browser tab emits `notify`. */
  notifies(): boolean
}

const names: Readonly<Record<keyof ClientEvents, true>> = {
  message: true,
  notify: true,
  threads: true,
  update: true,
  membership: true,
  expiry: true,
  disappearance: true,
  skip: true,
  gap: true,
  state: true,
  reset: true,
  lost: true,
  storage: true,
  outgoing: true,
  read: true,
  delivered: true,
  signal: true,
  presence: true,
  visibility: true,
  conversation: true,
  unlisted: true
}
/** Listeners for these events consume messages even if `message` has no listener. */
const eventsOfMessages = [
  'notify',
  'threads',
  'update',
  'membership',
  'expiry',
  'disappearance',
  'skip',
  'gap',
  'conversation',
  'unlisted'
]
/** The maximum notifications per thread that a summary triggers. The newest replies are used. */
const notifiedReplies = 20
const eventName = oneOf(Object.keys(names))
const listenerRule = callable<(value: never) => unknown>()

/**
 * Adds an application listener and returns a function that removes it. Throws INVALID_ARGUMENT,
 * including for an unknown event: its listener would never be called.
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
  const isFirst = !events.hasListener(event)
  const remove = events.on(event, listener as (value: unknown) => unknown)
  if (event === 'conversation' && isFirst) conversations.refresh()
  const earlyReset = event === 'reset' && sources.start.takeEarlyReset()
  if (earlyReset) queueMicrotask(() => events.emitTo(listener as () => unknown, event, earlyReset))
  if (event === 'threads') sources.threads.refresh()
  if (event === 'visibility' && isFirst) sources.presence.refresh()
  if (!eventsOfMessages.includes(event)) return remove
  const stop = receiver.add(() => {})
  return () => {
    remove()
    stop()
  }
}

/**
 * Passes a message of any kind to the conversations, and emits the events that it causes.
 * @param isFormer whether it has waited since before a reset. It then only causes events.
 */
export function dispatch(
  sources: EventSources,
  session: string,
  message: Message,
  isFormer = false
): void {
  const { events, conversations, live } = sources
  if (!isFormer) sources.store()?.received(session, message)
  if (isMissedRange(message)) {
    events.emit('gap', { session, first: lastBefore(message) + 1, last: message.msgid })
    return
  }
  if (!isFormer) {
    conversations.received(session, message)
    live.received(session, message)
    sources.threads.received(session, message)
  }
  if (!isContent(message)) {
    const update = events.hasListener('update') && updateOf(session, message)
    if (update) events.emit('update', update)
    const event = events.hasListener('membership') && groupEventOf(session, message)
    if (event) events.emit('membership', event)
    const gone = disappearanceIn(message)
    if (gone) events.emit('disappearance', { session, first: gone.first, last: gone.last })
    const expiry = expiryIn(message)
    if (expiry && expiry.outcome !== 'archived')
      events.emit('expiry', { session, first: expiry.first })
    const summary = summaryIn(message)
    if (summary && summary.covers !== 'activity') skipped(sources, session, message, summary)
    return
  }
  if (events.hasListener('notify')) notifyOf(sources, session, message)
}

/** Handles a summary, and fetches the skipped replies in followed threads to notify of them. */
function skipped(sources: EventSources, session: string, message: Message, summary: Summary): void {
  const { events, threads, call } = sources
  const { clientMsgId: after, msgid: last } = message
  events.emit('skip', { session, first: after + 1, last })
  const mayHaveReplies = summary.covers === 'unlisted' || summary.replies.length > 0
  if (!mayHaveReplies || !events.hasListener('notify') || !sources.notifies()) return
  const onUnread = async ({ root }: { readonly root: number }): Promise<void> => {
    const range = { msgid: last + 1, backward: true, limit: notifiedReplies }
    const request = { uid: sources.uid(), session, root, ...range }
    const answer = await call('THREAD', request, {}).catch(() => {})
    for (const reply of answer?.page.messages ?? []) {
      const isSkipped = after < reply.msgid && reply.msgid <= last && reply.header?.thread
      if (isSkipped && isContent(reply)) notifyOf(sources, session, reply)
    }
  }
  threads.findUnread({ session, after, summary, onUnread })
}

function notifyOf(sources: EventSources, session: string, message: Message): void {
  const { events, conversations } = sources
  if (message.header?.importedAtMs || !sources.notifies()) return
  const received = new ReceivedMessage(session, message)
  const isOwn = received.from === sources.uid() && !received.isReminder
  if (isOwn || received.type === 'break' || received.recalled) return
  const notify = (): void => void events.emit('notify', received)
  void conversations.notifies(received).then(wanted => {
    if (wanted === 'ifFollowed')
      sources.threads.notifyIfUnread(
        { session, root: received.thread!.root, msgid: message.msgid },
        notify
      )
    else if (wanted) notify()
  })
}
