import { setFlagsFromString } from 'node:v8'

/** Adapts V8 to a node. This affects the whole process. */
export function tuneV8(): void {
  // On a machine with much memory, V8 would collect garbage only at four times the live data, which
  // includes the caches.
  setFlagsFromString('--heap-growing-percent=100')
}
