import type { ParserThread } from '@ringset/services/foundation/parsing/parser-thread.ts'
import { serveParsers } from '@ringset/services/foundation/parsing/serve-parsers.ts'
import { answerSummary } from './page-summary.ts'

/** The worker script that parses web pages. Import only its type. */
const parsers = { answerSummary }

export type PageParser = ParserThread<typeof parsers>

serveParsers(parsers)
