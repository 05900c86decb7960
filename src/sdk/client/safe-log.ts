import { type Log, type LogFacts, visibleJson } from '@ringset/base'
import { instance, type Rule } from '@ringset/protocol/arguments'
import { isThenable } from './promises.ts'

const everyMs = 1_000

interface Shown {
  atMs: number
  /** The number of suppressed lines with this event name. */
  unshown: number
}

/**
 * The default log of clients: warnings and errors as lines of text, at most one per second for each
 * event name. Other lines are dropped.
 */
export function warningLog(write: (event: string, line: string) => void): Log {
  const shown = new Map<string, Shown>()
  const show = (event: string, facts: LogFacts = {}): void => {
    const nowMs = performance.now()
    const last = shown.get(event)
    if (last !== undefined && nowMs < last.atMs + everyMs) {
      last.unshown++
      return
    }
    shown.set(event, { atMs: nowMs, unshown: 0 })
    const told = last === undefined || last.unshown === 0 ? facts : { ...facts, more: last.unshown }
    const words = Object.entries(told).map(([name, value]) => `${name}=${visibleJson(value)}`)
    const name = event.replace('client_', '').replaceAll('_', ' ')
    write(event, `${name}: ${words.join(' ')}`)
  }
  return { debug() {}, info() {}, warn: show, error: show }
}

/**
 * Wraps an application's log to catch its exceptions and rejections, which would crash the process
 * if thrown from a socket or timer callback.
 */
export function safeLog(log: Log): Log {
  const guarded =
    (write: (event: string, facts?: LogFacts) => unknown) =>
    (event: string, facts?: LogFacts): void => {
      const failed = (error: unknown): void => {
        console.error(`the ringset client's logger failed at ${event}:`, error)
      }
      try {
        const result = write.call(log, event, facts)
        if (isThenable(result)) Promise.resolve(result).catch(failed)
      } catch (error) {
        failed(error)
      }
    }
  return {
    debug: guarded(log.debug),
    info: guarded(log.info),
    warn: guarded(log.warn),
    error: guarded(log.error)
  }
}

/** Validates the application's log, and wraps it with `safeLog`. */
export const logRule: Rule<Log> = (value, name) =>
  safeLog(instance<Log>('debug', 'info', 'warn', 'error')(value, name))
