import { signal } from '@preact/signals'
import { localValues } from '../../model/browser-storage.ts'
import { DarkIcon, LightIcon, SystemIcon } from '../icons.tsx'

const themes = ['system', 'light', 'dark'] as const
type Theme = (typeof themes)[number]

const storageKey = 'ringset theme'
const icons = { system: SystemIcon, light: LightIcon, dark: DarkIcon }
const theme = signal(storedTheme())

/** Changes between the theme of the system, the light and the dark one. */
export function ThemeButton({ isStored }: { readonly isStored: boolean }) {
  const Icon = icons[theme.value]
  const label = `Theme: ${theme.value}`
  return (
    <button type="button" class="icon-button" onClick={() => nextTheme(isStored)} title={label}>
      <Icon />
      <span class="for-screen-readers">{label}</span>
    </button>
  )
}

function nextTheme(isStored: boolean): void {
  theme.value = themes[(themes.indexOf(theme.value) + 1) % themes.length]!
  document.documentElement.dataset.theme = theme.value
  if (isStored) localValues.set(storageKey, theme.value)
}

function storedTheme(): Theme {
  const stored = localValues.get(storageKey)
  return themes.find(one => one === stored) ?? 'system'
}
