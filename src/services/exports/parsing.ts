/** The worker thread for untrusted content. */

export { ParserThread, parserProgram } from '../foundation/parsing/parser-thread.ts'
export { serveParsers } from '../foundation/parsing/serve-parsers.ts'
