import type { GroupSettings } from '@ringset/sdk/client'
import { t } from '../language/language.ts'

type Choice = Exclude<keyof GroupSettings, 'title' | 'description' | 'data'>

interface ChoiceTexts<Value extends string> {
  readonly label: string
  readonly values: Readonly<Record<Value, string>>
  /** For each value, the event text shown when a user selects it. */
  readonly events: Readonly<Record<Value, string>>
}

/** UI strings for the multiple-choice group settings. A setting without texts does not compile. */
export function groupChoiceTexts(): [Choice, ChoiceTexts<string>][] {
  const texts: { [K in Choice]: ChoiceTexts<GroupSettings[K]> } = t.groupChoices
  return Object.entries(texts) as [Choice, ChoiceTexts<string>][]
}
