/** The interface of following one message through a cluster. */

export { follow } from './follow.ts'
export type { Recording, Step } from './journey.ts'
