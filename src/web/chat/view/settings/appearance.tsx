import { signal } from '@preact/signals'
import { dialogTexts } from '../../language/dialog-texts.ts'
import { isLanguage, type Language, languages, loadLanguage, t } from '../../language/language.ts'
import { localValues, preferenceKeys } from '../../model/browser-storage.ts'
import { PageError } from '../../model/explanation.ts'
import { ChoiceField } from '../overlays/fields.tsx'
import { layout, layoutChoice, listChoice } from '../page-state.ts'
import type { SectionProps } from './section-props.ts'

const storedLanguage = localValues.get(preferenceKeys.language)
const chosenLanguage = signal<Language | 'browser'>(
  isLanguage(storedLanguage) ? storedLanguage : 'browser'
)
const languageNames = Object.fromEntries(
  Object.entries(languages).map(([language, { name }]) => [language, name])
) as Record<Language, string>

/** The appearance settings, which are stored per browser rather than per user. */
export function Appearance({ account, chat }: SectionProps) {
  const { dataset } = document.documentElement
  const store = (key: string, value: string): void => {
    if (!account.storesNothing) localValues.set(key, value)
  }
  const setTheme = (theme: string): void => {
    dataset.theme = theme
    store(preferenceKeys.theme, theme)
  }
  const setLayout = (chosen: typeof layout.value): void => {
    layoutChoice.value = chosen
    store(preferenceKeys.layout, chosen)
  }
  const setLanguage = async (language: Language | 'browser'): Promise<void> => {
    const before = chosenLanguage.peek()
    chosenLanguage.value = language
    try {
      await loadLanguage(language, navigator.languages)
    } catch {
      chosenLanguage.value = before
      throw new PageError(t.common.notLoaded)
    }
    store(preferenceKeys.language, chosenLanguage.peek())
  }
  return (
    <div class="fields">
      <ChoiceField
        label={dialogTexts().appearance.theme}
        name="theme"
        choices={dialogTexts().appearance.themes}
        value={dataset.theme === 'light' || dataset.theme === 'dark' ? dataset.theme : 'system'}
        onChange={setTheme}
      />
      <ChoiceField
        label={dialogTexts().appearance.layout}
        name="layout"
        choices={dialogTexts().appearance.layouts}
        value={layout.value}
        onChange={setLayout}
      />
      <ChoiceField
        label={dialogTexts().appearance.list}
        name="list"
        choices={dialogTexts().appearance.lists}
        value={listChoice.value}
        onChange={choice => {
          listChoice.value = choice
          store(preferenceKeys.list, choice)
        }}
      />
      <ChoiceField
        label={dialogTexts().appearance.language}
        name="language"
        choices={{ browser: dialogTexts().appearance.browserLanguage, ...languageNames }}
        value={chosenLanguage.value}
        onChange={language => chat.notices.attempt(() => setLanguage(language))}
      />
    </div>
  )
}
