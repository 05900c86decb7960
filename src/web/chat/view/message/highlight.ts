import { trustedScriptUrl } from '../../installed/script-url.ts'
import type { Code, Piece } from './highlight-worker.ts'
import workerUrl from './highlight-worker.ts?worker&url'

/**
 * The highlighting timeout. Grammars can be very slow on some input, so the worker is then killed.
 */
const highlightMs = 2_000
const startMs = 60_000

let worker: Worker | undefined
let queue: Promise<unknown> = Promise.resolve()

/** Highlights code. Resolves with an empty list if it is not highlighted. */
export function highlight(code: Code, signal: AbortSignal): Promise<readonly Piece[]> {
  const result = queue.then(() => (signal.aborted ? [] : ask(code)))
  queue = result
  return result
}

async function ask(code: Code): Promise<readonly Piece[]> {
  try {
    if (!worker) {
      worker = new Worker(trustedScriptUrl(workerUrl), { type: 'module' })
      await nextAnswer(worker, startMs)
    }
    worker.postMessage(code)
    return await nextAnswer(worker, highlightMs)
  } catch {
    worker?.terminate()
    worker = undefined
    return []
  }
}

function nextAnswer(from: Worker, timeoutMs: number): Promise<Piece[]> {
  return new Promise((resolve, reject) => {
    from.onmessage = ({ data }) => resolve(data)
    from.onerror = reject
    setTimeout(reject, timeoutMs)
  })
}
