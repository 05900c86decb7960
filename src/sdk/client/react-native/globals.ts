/**
 * Polyfills the standard functions that the SDK needs and React Native lacks. Existing ones are
 * left alone.
 */
import '@kayahr/text-encoding/encodings/utf-8'
import { TextDecoder } from '@kayahr/text-encoding/no-encodings'

function supply(target: object, members: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(members)) {
    if (!(name in target))
      Object.defineProperty(target, name, { value, writable: true, configurable: true })
  }
}

/** Aborts with a reason, which React Native's `AbortController` would otherwise ignore. */
function abort(controller: AbortController, reason: unknown): void {
  supply(controller.signal, { reason })
  controller.abort(reason)
}

/** A surrogate pair, or else a lone surrogate. */
const surrogates = /([\ud800-\udbff][\udc00-\udfff])|[\ud800-\udfff]/g

supply(globalThis, { TextDecoder })
supply(Symbol, {
  asyncIterator: Symbol.for('Symbol.asyncIterator'),
  dispose: Symbol.for('Symbol.dispose'),
  asyncDispose: Symbol.for('Symbol.asyncDispose')
})
supply(String.prototype, {
  toWellFormed(this: string): string {
    return this.replace(surrogates, (_, pair) => pair ?? '\ufffd')
  },
  isWellFormed(this: string): boolean {
    return this.toWellFormed() === `${this}`
  }
})
supply(AbortSignal.prototype, {
  throwIfAborted(this: AbortSignal): void {
    if (this.aborted) throw this.reason ?? new Error('aborted')
  }
})
supply(AbortSignal, {
  timeout(delayMs: number): AbortSignal {
    const controller = new AbortController()
    const reason = Object.assign(new Error('timed out'), { name: 'TimeoutError' })
    setTimeout(() => abort(controller, reason), delayMs)
    return controller.signal
  },
  any(signals: readonly AbortSignal[]): AbortSignal {
    const controller = new AbortController()
    const follow = (): void => {
      const first = signals.find(signal => signal.aborted)
      if (first === undefined) return
      for (const signal of signals) signal.removeEventListener('abort', follow)
      abort(controller, first.reason)
    }
    for (const signal of signals) signal.addEventListener('abort', follow)
    follow()
    return controller.signal
  }
})
