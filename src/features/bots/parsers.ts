import type { ParserThread } from '@ringset/server/services/foundation/parsing/parser-thread.ts'
import { serveParsers } from '@ringset/server/services/foundation/parsing/serve-parsers.ts'
import { slackEmoji } from '#slack-format/emoji.ts'
import { slackPostText } from './slack-post.ts'

/** The worker script that parses the posts of incoming webhooks. Import only its type. */
export const parsers = { slackPostText }

export type PostParser = ParserThread<typeof parsers>

// The user of the first job must not be charged for this.
void slackEmoji().then(() => serveParsers(parsers))
