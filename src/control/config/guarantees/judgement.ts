/** A guarantee's state. */
export interface Judgement {
  /**
   * The severity. `warn` means that the deployment has never met the guarantee, and `fail` that it
   * no longer does.
   */
  readonly level: 'ok' | 'warn' | 'fail'
  /** A sentence with no initial capital or final period. */
  readonly text: string
  /** What the operator should do. Empty when there is nothing to do. */
  readonly remedy: string
  /** Ranks the states of one guarantee: higher is safer. Undefined if ringset cannot know it. */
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
