import { getOrInsert } from '@ringset/base/collections'
import { Findings, quote } from './findings.ts'

/** The `handlers` check: a request runs once, or, if it has a key, once per instance start. */
export class HandlerRunsModel {
  /** Request → the instances that have run it. */
  readonly #runs = new Map<string, string[]>()
  readonly #findings = new Findings()

  ran(request: string, instance: string, hasKey: boolean, line: number): void {
    const earlier = getOrInsert(this.#runs, request, () => [])
    this.#findings.judged++
    if (hasKey ? earlier.includes(instance) : earlier.length > 0) {
      const kind = hasKey ? 'with a key ran twice at one instance' : 'without a key ran twice'
      this.#findings.bad(
        () => `request ${quote(request)} ${kind}: ${quote(instance)}, line ${line}`
      )
    }
    earlier.push(instance)
  }

  check() {
    return this.#findings.check('handlers', 'runs of handlers')
  }
}
