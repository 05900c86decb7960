/** Maximum number of examples per check, and maximum length of each. */
export const examplesMax = 5
export const exampleLengthMax = 400

/** The result of one check. */
export interface Check<Name extends string = string> {
  readonly name: Name
  /**
   * The result. It is `unknown` if the history has too little information, or the search hit its
   * step limit.
   */
  readonly ok: true | false | 'unknown'
  /** The number of facts checked. It is 0 if the history has no data for this check. */
  readonly judged: number
  /** The number of facts that violate the rule. */
  readonly violations: number
  readonly detail: string
  /**
   * At most `examplesMax`, each at most `exampleLengthMax` characters long. Line numbers count from
   * 1.
   */
  readonly examples: readonly string[]
}

/** Collects the results of one check. */
export class Findings {
  judged = 0
  #bad = 0
  #undecided = 0
  readonly #badExamples: string[] = []
  readonly #undecidedExamples: string[] = []

  /** @param count the number of violations that the text describes. */
  bad(describe: () => string, count = 1): void {
    this.#bad += count
    keep(this.#badExamples, describe)
  }

  undecided(describe: () => string, count = 1): void {
    this.#undecided += count
    keep(this.#undecidedExamples, describe)
  }

  /** @param unit the plural noun for the counted facts. */
  check<Name extends string>(name: Name, unit: string): Check<Name> {
    const of = `of ${this.judged} ${unit}`
    const violations = this.#bad
    const { judged } = this
    if (violations > 0) {
      const detail = `${violations} violations ${of}`
      return { name, ok: false, judged, violations, detail, examples: this.#badExamples }
    }
    if (this.#undecided > 0) {
      const detail = `${this.#undecided} undecided ${of}`
      const examples = this.#undecidedExamples
      return { name, ok: 'unknown', judged, violations, detail, examples }
    }
    const detail = judged === 0 ? 'nothing recorded' : `0 violations ${of}`
    return { name, ok: true, judged, violations, detail, examples: [] }
  }
}

/** Quotes a text from a history, limited in length and without control characters. */
export function quote(text: string): string {
  return JSON.stringify(text.length > 80 ? `${text.slice(0, 79)}…` : text)
}

function keep(examples: string[], describe: () => string): void {
  if (examples.length >= examplesMax) return
  const text = describe()
  examples.push(text.length > exampleLengthMax ? `${text.slice(0, exampleLengthMax - 1)}…` : text)
}
