import { getHeapStatistics } from 'node:v8'
import { threadId } from 'node:worker_threads'
import { serveParsers } from '@ringset/services/parsing'

/** A program for `ParserThread`. */
export const faultyParsers = {
  thread: () => threadId,
  heapMiB: () => getHeapStatistics().heap_size_limit / 2 ** 20,
  fail: () => JSON.parse('{'),
  loop: () => {
    for (;;);
  },
  allocate: () => {
    const kept: number[][] = []
    for (;;) kept.push(new Array(10_000).fill(0))
  }
}

serveParsers(faultyParsers)
