import { packagePath } from '@ringset/control/machine'
import { describe, expect, it } from 'vitest'
import { scenarios, usersCheck } from '../support/client-drill.ts'

const mistakes = packagePath('docs', 'examples', 'http', 'python', 'mistakes.py')

describe.skipIf(process.platform !== 'linux')('in a drill of the example in Python', () => {
  it.for([
    ['new-key', 'used a new idempotency key'],
    ['confirms-first', 'Confirm a position only after processing its events'],
    ['never-confirms', 'Continue from the position of the last response'],
    ['does-not-wait', 'Wait for the answer to a message before sending the next one']
  ] as const)('the variant %s fails, and the report says why', async ([name, sentence]) => {
    const command = ['python3', '-B', mistakes, name]
    const result = await usersCheck(scenarios['leader-kill'], command)
    expect(result).toMatchObject({ exit: 1, timeLimit: false })
    expect(result.examples![0]).toContain(sentence)
  })
})
