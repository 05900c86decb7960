import { AsyncLocalStorage } from 'node:async_hooks'
import { Socket } from 'node:net'
import { onTestFinished, vi } from 'vitest'

/** After an abort, Node's `fetch` opens a spare connection, which does not hold the process. */
const holdsProcess = (socket: Socket): boolean =>
  !socket.destroyed && Reflect.get(socket, '_handle')?.hasRef?.() !== false

const processListeners = (): string[] =>
  process.eventNames().map(name => `${process.listenerCount(name as string)} of ${String(name)}`)

/**
 * Watches what the code under test acquires from now until the end of the test. The result lists
 * what remains: outgoing sockets, pending timers, new listeners of the process, and its warnings.
 */
export function watchLeftovers(): () => string[] {
  // Test files share their process, so the work of earlier files must not count.
  const scope = new AsyncLocalStorage<true>()
  scope.enterWith(true)
  const warnings: string[] = []
  const sockets: Socket[] = []
  const timers = new Map<NodeJS.Timeout, string>()
  const { connect } = Socket.prototype
  const connects = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (
    this: Socket,
    ...given
  ) {
    if (scope.getStore()) sockets.push(this)
    return connect.apply(this, given)
  })
  const starts = (['setTimeout', 'setInterval'] as const).map(name => {
    const start = globalThis[name]
    return vi.spyOn(globalThis, name).mockImplementation((...given) => {
      const timer = start(...given)
      const place = new Error().stack!.split('\n').find(line => /\/src\/.*\.ts:/.test(line))
      if (scope.getStore() && place?.includes('.test.ts') === false) timers.set(timer, place.trim())
      return timer
    })
  })
  const warns = vi.spyOn(process, 'emitWarning').mockImplementation(warning => {
    if (scope.getStore()) warnings.push(`warning: ${warning}`)
  })
  const listeners = processListeners()
  onTestFinished(() => {
    for (const spy of [connects, ...starts, warns]) spy.mockRestore()
    scope.disable()
  })
  return () => [
    ...sockets.filter(holdsProcess).map(() => 'socket'),
    ...[...timers].flatMap(([timer, at]) =>
      Reflect.get(timer, '_destroyed') ? [] : `timer ${at}`
    ),
    ...processListeners().flatMap(text => (listeners.includes(text) ? [] : `listeners: ${text}`)),
    ...warnings
  ]
}
