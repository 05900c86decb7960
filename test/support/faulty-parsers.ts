import { threadId } from 'node:worker_threads'
import { serveParsers } from '../../src/services/parsing/serve-parsers.ts'

/** A program for `ParserThread`. */
export const faultyParsers = {
  thread: () => threadId,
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
