/*
 * Cleanup for interrupted commands. Neither a fatal signal nor `process.exit` runs `finally`
 * blocks or disposes of `using` declarations, so temporary files and child processes are registered
 * here as well.
 */

import type { ChildProcess } from 'node:child_process'
import { rmSync } from 'node:fs'
import { constants } from 'node:os'
import { visibleJson } from '@ringset/base'

/** The signals that ask a command to stop. */
export const stopSignalNames = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

let ignoresHangUp = false

/** Makes the process survive SIGHUP. `nohup` alone cannot: Node restores the default action. */
export function ignoreHangUp(): void {
  ignoresHangUp = true
  process.on('SIGHUP', () => {})
}

/** Whether a stop signal has no effect on this process. */
export const isIgnored = (signal: NodeJS.Signals): boolean => ignoresHangUp && signal === 'SIGHUP'

const cleanups = new Set<() => void>()
let isListening = false

/**
 * Runs a synchronous cleanup when the process exits or a stop signal terminates it. Cleanups run in
 * reverse order of registration.
 * @returns a function that cancels the cleanup.
 */
export function atExit(cleanup: () => void): () => void {
  // The listeners are never removed, because that would discard a pending signal.
  if (!isListening) {
    isListening = true
    process.once('exit', runCleanups)
    for (const signal of stopSignalNames) process.prependListener(signal, onSignal)
  }
  cleanups.add(cleanup)
  return () => void cleanups.delete(cleanup)
}

/** Deletes a file or directory when the result is disposed of, or else at exit. */
export function removeAtExit(path: string): Disposable {
  const remove = (): void => {
    cancel()
    rmSync(path, { recursive: true, force: true, maxRetries: 3 })
  }
  const cancel = atExit(remove)
  return { [Symbol.dispose]: remove }
}

/** Terminates a child process that is still running at exit. */
export function terminateAtExit(child: ChildProcess): void {
  const cancel = atExit(() => child.kill())
  child.once('close', cancel)
}

function onSignal(signal: NodeJS.Signals): void {
  // If there is another listener, the command handles the signal and shuts down gracefully.
  if (process.listenerCount(signal) > 1) return
  runCleanups()
  // Re-raise the signal, because a shell aborts its script only if the signal itself terminated the
  // command.
  process.off(signal, onSignal)
  process.kill(process.pid, signal)
  // Exit explicitly, because a container's first process ignores unhandled signals.
  process.exit(128 + constants.signals[signal])
}

function runCleanups(): void {
  for (const cleanup of [...cleanups].reverse()) {
    cleanups.delete(cleanup)
    try {
      cleanup()
    } catch (error) {
      process.stderr.write(`warning: cleanup failed: ${visibleJson(`${error}`)}\n`)
    }
  }
}
