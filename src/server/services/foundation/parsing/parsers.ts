import { slackEmoji } from '../slack/emoji.ts'
import { pageSummary } from './page-summary.ts'
import { serveParsers } from './serve-parsers.ts'
import { slackPostText } from './slack-post.ts'

/** The program of `ParserThread`. Add each parser of foreign content here. Import only its type. */
export const parsers = { pageSummary, slackPostText }

// The user of the first job must not be charged for this.
void slackEmoji().then(() => serveParsers(parsers))
