import { parentPort } from 'node:worker_threads'
import { type ErrorCode, RingsetError } from '@ringset/base'

/** Pure functions. Their arguments and results must survive `structuredClone`. */
export type ParserTable = Readonly<Record<string, (input: Buffer, ...args: never[]) => unknown>>

export interface ParseAnswer {
  readonly value?: unknown
  readonly error?: { readonly code: ErrorCode; readonly text: string }
  readonly busyMs: number
}

interface ParseRequest {
  readonly name: string
  readonly input: Uint8Array
  readonly args: never[]
}

/** The side of `ParserThread` that runs in the thread. Its first message says that it is ready. */
export function serveParsers(table: ParserTable): void {
  const port = parentPort!
  port.on('message', async ({ name, input, args }: ParseRequest) => {
    const startMs = performance.now()
    let result: Omit<ParseAnswer, 'busyMs'>
    try {
      result = { value: await table[name]!(Buffer.from(input.buffer), ...args) }
    } catch (cause) {
      const { code, message } =
        cause instanceof RingsetError
          ? cause
          : new RingsetError('BAD_REQUEST', 'the content cannot be parsed')
      result = { error: { code, text: message } }
    }
    port.postMessage({ ...result, busyMs: performance.now() - startMs })
  })
  port.postMessage('ready')
}
