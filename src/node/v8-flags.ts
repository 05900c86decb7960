import { setFlagsFromString } from 'node:v8'

/** Tunes V8 for running a node. This affects the whole process. */
export function tuneV8(): void {
  // Limit heap growth. With plenty of memory, V8 would otherwise collect garbage only when the heap
  // reaches four times the live data, caches included.
  setFlagsFromString('--heap-growing-percent=100')
}
