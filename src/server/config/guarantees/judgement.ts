/** The state of a guarantee. */
export interface Judgement {
  /**
   * The severity. `warn`: the deployment has never met the guarantee. `fail`: it has, and does not
   * keep it.
   */
  readonly level: 'ok' | 'warn' | 'fail'
  /** A sentence without a capital letter and a full stop. */
  readonly text: string
  /** What the operator should do. Empty when there is nothing to do. */
  readonly remedy: string
  /** Orders the states of one guarantee: more is safer. Undefined if ringset cannot know it. */
  readonly strength?: number | undefined
}

export const kept = (text: string, strength?: number): Judgement => ({
  level: 'ok',
  text,
  remedy: '',
  strength
})

export const lacking = (text: string, remedy: string, strength?: number): Judgement => ({
  level: 'warn',
  text,
  remedy,
  strength
})

export const broken = (text: string, remedy: string, strength?: number): Judgement => ({
  level: 'fail',
  text,
  remedy,
  strength
})
