/** The interface of the import of a Slack export. */

export type { ImportCounts } from './slack-conversation.ts'
export { type ImportPlan, importSlack } from './slack-import.ts'
