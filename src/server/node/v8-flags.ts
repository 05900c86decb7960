import { setFlagsFromString } from 'node:v8'

/** Tunes V8 for running a node. This affects the whole process. */
export function tuneV8(): void {
  // On a machine with plenty of memory, V8 would collect garbage only at four times the live data,
  // which includes the caches.
  setFlagsFromString('--heap-growing-percent=100')
}
