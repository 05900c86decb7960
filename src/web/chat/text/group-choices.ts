import type { GroupSettings } from '@ringset/sdk/client'
import { t } from '../language/language.ts'

type Choice = Exclude<keyof GroupSettings, 'title' | 'description'>

interface ChoiceTexts<Value extends string> {
  readonly label: string
  readonly values: Readonly<Record<Value, string>>
  /** What a user has done who chose the value. */
  readonly events: Readonly<Record<Value, string>>
}

/** The settings of groups that are a choice. A setting without texts does not compile. */
export function groupChoiceTexts(): [Choice, ChoiceTexts<string>][] {
  const texts: { [K in Choice]: ChoiceTexts<GroupSettings[K]> } = t.groupChoices
  return Object.entries(texts) as [Choice, ChoiceTexts<string>][]
}
