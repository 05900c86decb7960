import { type ParserThread, serveParsers } from '@ringset/services/parsing'
import { slackEmoji } from '#slack-format/emoji.ts'
import { slackPostText } from './slack-post.ts'

/** The worker script that parses the posts of incoming webhooks. Import only its type. */
export const parsers = { slackPostText }

export type PostParser = ParserThread<typeof parsers>

// Load the emoji up front, so that the first job's user is not charged for it.
void slackEmoji().then(() => serveParsers(parsers))
