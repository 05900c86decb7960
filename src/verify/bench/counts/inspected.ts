import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { HeapProfiler, Profiler } from 'node:inspector'
import { Session } from 'node:inspector/promises'
import { RingsetError } from '@ringset/base'
import { WebSocket } from 'ws'

/** Node.js options that let `inspectNode` attach. The inspector address appears only in the log. */
export const inspectorArguments = ['--inspect=127.0.0.1:0', '--inspect-publish-uid=stderr']

/** A process accessed through the V8 inspector protocol. */
export interface Inspected extends Disposable {
  post(method: string, params?: object): Promise<unknown>
}

/** A quantity that V8 counts for the main thread of a process. */
export interface Counter {
  start(inspected: Inspected): Promise<unknown>
  /** Stops counting, and returns the total since `start`. */
  stop(inspected: Inspected): Promise<number>
}

/** Estimated bytes allocated on the JavaScript heap, including garbage but not buffer contents. */
export const allocatedBytes: Counter = {
  start: inspected =>
    inspected.post('HeapProfiler.startSampling', {
      samplingInterval: 8_192,
      includeObjectsCollectedByMajorGC: true,
      includeObjectsCollectedByMinorGC: true
    }),
  async stop(inspected) {
    const stopped = await inspected.post('HeapProfiler.stopSampling')
    return bytesBelow((stopped as HeapProfiler.StopSamplingReturnType).profile.head)
  }
}

/**
 * JavaScript function calls, including those in Node.js and libraries. Needs `enableCallCounts`.
 */
export const functionCalls: Counter = {
  start: takeCalls,
  stop: takeCalls
}

/** Enables call counting, which makes the process slower and increases its allocations. */
export async function enableCallCounts(inspected: Inspected): Promise<void> {
  await inspected.post('Profiler.enable')
  await inspected.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false })
}

async function takeCalls(inspected: Inspected): Promise<number> {
  const taken = await inspected.post('Profiler.takePreciseCoverage')
  return (taken as Profiler.TakePreciseCoverageReturnType).result
    .flatMap(script => script.functions)
    .reduce((sum, { ranges }) => sum + ranges[0]!.count, 0)
}

function bytesBelow({ selfSize, children }: HeapProfiler.SamplingHeapProfileNode): number {
  return children.reduce((sum, child) => sum + bytesBelow(child), selfSize)
}

export function inspectThisProcess(): Inspected {
  const session = new Session()
  session.connect()
  return {
    post: (method, params) => session.post(method, params),
    [Symbol.dispose]: () => session.disconnect()
  }
}

interface Answer {
  readonly id?: number
  readonly result?: unknown
  readonly error?: { readonly message: string }
}

/** Connects to a node that was started with `inspectorArguments`. Throws UNREACHABLE. */
export async function inspectNode(logFile: string): Promise<Inspected> {
  const unreachable = (reason: string): RingsetError =>
    new RingsetError('UNREACHABLE', `a node's inspector failed: ${reason}`, { logFile })
  const url = /^Debugger listening on (ws:\S+)/m.exec(readFileSync(logFile, 'utf8'))?.[1]
  if (url === undefined) throw unreachable('its log has no address')
  const socket = new WebSocket(url, { maxPayload: 2 ** 30 })
  const waiting = new Map<number | undefined, (answer: Answer) => void>()
  const closed = { error: { message: 'the connection is closed' } }
  let lastId = 0
  socket.on('message', data => {
    const answer = JSON.parse(String(data)) as Answer
    waiting.get(answer.id)?.(answer)
    waiting.delete(answer.id)
  })
  // Ignore errors, because a `close` event always follows.
  socket.on('error', () => {})
  socket.on('close', () => {
    for (const resolve of waiting.values()) resolve(closed)
  })
  await once(socket, 'open').catch(error => Promise.reject(unreachable(error.message)))
  return {
    async post(method, params) {
      const { result, error } = await new Promise<Answer>(resolve => {
        waiting.set(++lastId, resolve)
        socket.send(JSON.stringify({ id: lastId, method, params }), e => e && resolve(closed))
      })
      if (error !== undefined) throw unreachable(error.message)
      return result
    },
    [Symbol.dispose]: () => socket.terminate()
  }
}
