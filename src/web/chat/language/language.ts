import { computed, signal } from '@preact/signals'
import type { Texts } from './english.ts'

/**
 * The supported languages, keyed by primary language subtag. `locale` applies if the browser has
 * none for the language.
 */
export const languages = {
  en: {
    name: 'English',
    tag: 'en',
    locale: 'en-GB',
    load: async () => (await import('./english.ts')).english
  },
  zh: {
    name: '简体中文',
    tag: 'zh-Hans',
    locale: 'zh-CN',
    load: async () => (await import('./chinese.ts')).chinese
  }
}

export type Language = keyof typeof languages

const shown = signal<{ language: Language; locale: string; texts: Texts } | undefined>(undefined)
let loadCount = 0

export const language = computed(() => shown.value!.language)
/** The locale for formatting dates and numbers. */
export const locale = computed(() => shown.value!.locale)

/**
 * The texts in the user's language. A component that reads them is rendered again when the language
 * changes. They are loaded after the modules, so only functions may read them.
 */
export const t = new Proxy({} as Texts, {
  get: (_, section) => shown.value?.texts[section as keyof Texts]
})

/**
 * Shows the page in the chosen language, or else in the browser's first supported language. Rejects
 * if the texts cannot be loaded; the previous language then remains.
 * @param preferred the browser's preferred languages, from `navigator.languages`
 */
export async function loadLanguage(chosen: unknown, preferred: readonly string[]): Promise<void> {
  const languageOf = (tag: string) => tag.split('-')[0]
  const language = [chosen, ...preferred.map(languageOf)].find(isLanguage) ?? 'en'
  const locale = preferred.find(tag => languageOf(tag) === language) ?? languages[language].locale
  const count = ++loadCount
  const texts = await languages[language].load()
  if (count === loadCount) shown.value = { language, locale, texts }
}

export function isLanguage(value: unknown): value is Language {
  return typeof value === 'string' && Object.hasOwn(languages, value)
}
