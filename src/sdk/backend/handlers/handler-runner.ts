import { createHash } from 'node:crypto'
import { type Log, RingsetError } from '@ringset/base'
import { exactJson, handlerLimits, resultShape } from '@ringset/protocol/features'
import { admitJson } from '@ringset/protocol/packets'
import { type Handle, HandlerRuns, plainResult, type RunResult } from '@ringset/protocol/server'
import { type Handler, HandlerError, TryAgain } from './handler-api.ts'

/**
 * Creates the tracker for this instance's handler runs.
 * @param run executes one request. It must never reject.
 */
export function createRuns(
  concurrency: number,
  run: (request: Handle, data: unknown) => Promise<RunResult>
): HandlerRuns {
  return new HandlerRuns({
    concurrency,
    nowMs: () => performance.now(),
    digestOf: content => createHash('sha256').update(content).digest('base64'),
    run: (request, data, finish) => void run(request, data).then(finish)
  })
}

/** Runs an application's function. Never rejects. */
export async function runHandler(
  handler: Handler,
  request: Handle,
  data: unknown,
  log: Log
): Promise<RunResult> {
  const { name, uid, deviceId, tenant, mode, id } = request
  const deadline = new AbortController()
  const timer = setTimeout(() => deadline.abort(new RingsetError('TIMEOUT')), request.timeoutMs)
  const key = mode === 'keyed' ? id : undefined
  const given = { name, uid, deviceId, tenant: tenant || undefined, data, key }
  try {
    const text = exactJson(await handler({ ...given, signal: deadline.signal }))
    const json = ownBytes(text)
    if (json.length > handlerLimits.resultBytes) {
      throw new RangeError(`the result exceeds ${handlerLimits.resultBytes} bytes`)
    }
    admitJson(text, resultShape)
    return { outcome: 'done', reason: '', data: json }
  } catch (error) {
    if (error instanceof TryAgain) return plainResult('busy', 'later', error.afterMs)
    if (error instanceof HandlerError) return refusalResult(error.reason, `${error.message}`)
    log.error('handler_failed', { name, uid, error })
    return plainResult('failed')
  } finally {
    clearTimeout(timer)
  }
}

/**
 * Builds the result for a refused request. Text over the limit is truncated at a character
 * boundary.
 */
export function refusalResult(reason: string, text: string): RunResult {
  const buffer = Buffer.alloc(Math.min(Buffer.byteLength(text || reason), handlerLimits.textBytes))
  return { outcome: 'refused', reason, data: buffer.subarray(0, buffer.write(text || reason)) }
}

/**
 * Encodes text into a dedicated buffer. A cached result allocated by `Buffer.from` would pin the
 * whole shared pool.
 */
export function ownBytes(text: string): Buffer {
  return Buffer.alloc(Buffer.byteLength(text), text)
}
