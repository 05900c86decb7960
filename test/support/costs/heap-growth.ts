import type { Counter } from '../../../src/verify/bench/counts/inspected.ts'

/** Runs in the node. The allocated bytes are the heap's growth plus what the collections freed. */
const startCounting = `(() => {
  const { GCProfiler, getHeapStatistics } = process.getBuiltinModule('node:v8')
  const profiler = new GCProfiler()
  profiler.start()
  const startBytes = getHeapStatistics().used_heap_size
  globalThis.stopCounting = () => {
    let bytes = getHeapStatistics().used_heap_size - startBytes
    for (const { beforeGC, afterGC } of profiler.stop().statistics) {
      bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
    }
    return bytes
  }
})()`

/**
 * The bytes allocated on the JavaScript heap, for thousands of short measurements. The sampling
 * profiler behind `allocatedBytes` ends each one with a full garbage collection.
 */
export const heapGrowthBytes: Counter = {
  start: node => node.post('Runtime.evaluate', { expression: startCounting }),
  async stop(node) {
    const answer = await node.post('Runtime.evaluate', { expression: 'stopCounting()' })
    return (answer as { result: { value: number } }).result.value
  }
}
