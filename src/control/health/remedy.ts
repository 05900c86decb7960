/*
 * A remedy is data. The command line and the console each render it, and neither edits its words.
 * The console page uses these types, so this file imports nothing.
 */

/** What the console can do about a finding. Each is one of the console's actions. */
export type RemedyAction =
  | { readonly do: 'backup' | 'compare' | 'cancel-deletion' }
  | { readonly do: 'restore'; readonly node: string }
  | { readonly do: 'undrain'; readonly gateway: string }
  | { readonly do: 'pause-sink'; readonly name: string; readonly on: false }
  | {
      readonly do: 'call'
      readonly method: 'takeOverCreation'
      readonly request: { readonly kind: string; readonly id: string }
    }

/** A part of a remedy for which the console has a button. */
export interface RemedyStep {
  /** The instruction for a reader who has no button, usually with a command. */
  readonly words: string
  /** The button's label. It takes the place of `words` in the sentence. */
  readonly label: string
  readonly action: RemedyAction
}

/**
 * Advice without an initial capital or a final period, in one piece or in consecutive parts.
 * Backticks enclose commands and other code.
 */
export type Remedy = string | readonly (string | RemedyStep)[]

/** A remedy without buttons, for the command line, Prometheus and the reference. */
export function remedyText(remedy: Remedy): string {
  return [remedy]
    .flat()
    .map(part => (typeof part === 'string' ? part : part.words))
    .join('')
}
