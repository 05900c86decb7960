import { expect, it } from 'vitest'
import { answerLimits, RememberedAnswers } from './remembered-answers.ts'

it('refuses a call that is in progress, and executes one that has failed or is old', () => {
  const answers = new RememberedAnswers()
  answers.begin('key', 'id', 'a', 0)
  expect(() => answers.begin('key', 'id', 'a', 0)).toThrow(/in progress/)
  answers.end('key', 'id', undefined)
  expect(answers.begin('key', 'id', 'b', 0)).toBeUndefined()
  answers.end('key', 'id', '{}')
  expect(answers.begin('other key', 'id', 'b', 0)).toBeUndefined()
  expect(answers.begin('key', 'id', 'b', 1)).toBe('{}')
  expect(answers.begin('key', 'id', 'b', answerLimits.ageMs)).toBeUndefined()
})

it('a busy key displaces only its own answers', () => {
  const answers = new RememberedAnswers(10_000)
  const remember = (key: string, id: string): void => {
    answers.begin(key, id, '', 0)
    answers.end(key, id, id)
  }
  remember('quiet', 'first')
  for (let i = 0; i < 100; i++) remember('busy', `${i}`)
  expect(answers.begin('quiet', 'first', '', 0)).toBe('first')
  expect(answers.begin('busy', '99', '', 0)).toBe('99')
  expect(answers.begin('busy', '0', '', 0)).toBeUndefined()
})
