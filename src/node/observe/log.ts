import type { Log, LogFacts } from '@ringset/base'
import { pino, stdTimeFunctions } from 'pino'
import { LineWriter } from './line-writer.ts'

export interface LogOptions {
  readonly level: 'debug' | 'info' | 'warn' | 'error'
  /** The log's file descriptor. Default: stdout. */
  readonly file?: number
  /** Facts that every line contains, such as the node id. */
  readonly base?: LogFacts
}

export interface NodeLog extends Log {
  setLevel(level: LogOptions['level']): void
}

/**
 * A log of JSON lines: `{"level","time","event", …facts}`. Writes synchronously, so that a crash
 * loses no line. Avoid it on the hot path.
 */
export function createLog({ level, file = 1, base = {} }: LogOptions): NodeLog {
  const logger = pino(
    {
      level,
      base: { ...base },
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: label => ({ level: label }) }
    },
    new LineWriter(file)
  )
  return {
    setLevel: changed => {
      logger.level = changed
    },
    debug: (event, facts) => logger.debug(line(event, facts)),
    info: (event, facts) => logger.info(line(event, facts)),
    warn: (event, facts) => logger.warn(line(event, facts)),
    error: (event, facts) => logger.error(line(event, facts))
  }
}

function line(event: string, facts: LogFacts = {}): LogFacts {
  const { error } = facts
  return error instanceof Error
    ? { event, ...facts, error: errorFacts(error) }
    : { event, ...facts }
}

/** Adds the code and facts of a RingsetError. */
function errorFacts(error: Error): LogFacts {
  const { name, message, stack, cause, ...fields } = error
  const deeper = cause instanceof Error ? { cause: errorFacts(cause) } : {}
  return { name, message, ...fields, stack, ...deeper }
}
