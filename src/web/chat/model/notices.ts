import { signal } from '@preact/signals'
import { explanation } from './explanation.ts'

const shownMs = { result: 3_000, failure: 10_000 }

/** The result of the user's last action, if the page does not show it otherwise. */
export class Notices {
  readonly current = signal<{ readonly text: string; readonly isFailure: boolean } | undefined>(
    undefined
  )
  #timer: ReturnType<typeof setTimeout> | undefined
  #holds = 0
  /** Whether the current failure has outlasted its time because of a hold. */
  #isOverdue = false

  /**
   * Runs an action, and shows its error, or `result` on success.
   * @returns whether the action succeeded
   */
  async attempt(action: () => unknown, result?: string): Promise<boolean> {
    this.dismiss()
    try {
      await action()
    } catch (error) {
      this.#show(explanation(error), true)
      return false
    }
    if (result !== undefined) this.#show(result, false)
    return true
  }

  inform(text: string): void {
    this.#show(text, false)
  }

  /** Keeps a failure from vanishing by itself, until the returned function is called. */
  holdFailures(): () => void {
    this.#holds++
    return () => {
      if (--this.#holds === 0 && this.#isOverdue) this.dismiss()
    }
  }

  dismiss(): void {
    clearTimeout(this.#timer)
    this.#isOverdue = false
    this.current.value = undefined
  }

  #show(text: string, isFailure: boolean): void {
    clearTimeout(this.#timer)
    this.current.value = { text, isFailure }
    this.#isOverdue = false
    const expire = (): void => {
      if (isFailure && this.#holds > 0) this.#isOverdue = true
      else this.dismiss()
    }
    this.#timer = setTimeout(expire, isFailure ? shownMs.failure : shownMs.result)
  }
}
