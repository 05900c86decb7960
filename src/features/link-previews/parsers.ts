import { type ParserThread, serveParsers } from '@ringset/services/parsing'
import { answerSummary } from './page-summary.ts'

/** The worker script that parses web pages. Import only its type. */
const parsers = { answerSummary }

export type PageParser = ParserThread<typeof parsers>

serveParsers(parsers)
