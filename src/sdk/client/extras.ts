/*
 * The code that an application does not need to connect, send and show an inbox. A browser fetches
 * it as one chunk, when it is first used: see lazy.ts.
 *
 * Bundlers split by module. A module stays out of the first download only if the rest of the client
 * imports nothing but types from it.
 */

export { AttemptWindow, requestHandler } from './connection/handler-requests.ts'
export { openPolling } from './connection/long-polling.ts'
export { readHistory } from './conversations/read-history.ts'
export { searchMessages, withOpenGroups } from './conversations/search.ts'
export { GroupHandle } from './groups/group.ts'
export { OpenConversation } from './live/open-conversation.ts'
export { MessageStore } from './store/message-store.ts'
