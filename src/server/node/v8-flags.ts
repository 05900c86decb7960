import { setFlagsFromString } from 'node:v8'

/** Adapts V8 to a node. This affects the whole process. */
export function tuneV8(): void {
  // On a machine with much memory, V8 would collect garbage only at four times the live data, which
  // includes the caches.
  setFlagsFromString('--heap-growing-percent=100')
  // Node.js 20 has no cheap optimizing compiler, as later versions have. By default, a short burst
  // such as a slot move costs more CPU time for compiling than the compiled code saves.
  if (process.versions.node.startsWith('20.')) setFlagsFromString('--interrupt-budget=600000')
}
