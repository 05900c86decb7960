import { signal } from '@preact/signals'
import { explanation } from './explanation.ts'

const shownMs = { result: 3_000, failure: 10_000 }

/** The result of the user's last action, if the page does not show it otherwise. */
export class Notices {
  readonly current = signal<{ readonly text: string; readonly isFailure: boolean } | undefined>(
    undefined
  )
  #timer: ReturnType<typeof setTimeout> | undefined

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

  dismiss(): void {
    clearTimeout(this.#timer)
    this.current.value = undefined
  }

  #show(text: string, isFailure: boolean): void {
    clearTimeout(this.#timer)
    this.current.value = { text, isFailure }
    this.#timer = setTimeout(() => this.dismiss(), isFailure ? shownMs.failure : shownMs.result)
  }
}
