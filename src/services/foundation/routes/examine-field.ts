import type { FieldText } from '@ringset/protocol/server'

/**
 * Calls the hook. Resolves with the text to store. Rejects with MESSAGE_REFUSED, HOOK_FAILED and
 * RATE_LIMITED.
 */
export type ExamineField = (given: FieldText) => Promise<string>
