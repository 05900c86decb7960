import type { FunctionComponent } from 'preact'
import { t } from '../../language/language.ts'
import * as icons from '../icons.tsx'
import { lazy } from '../lazy.tsx'
import { hasKeyboard } from '../page-state.ts'
import type { SectionProps } from './section-props.ts'

interface Section {
  readonly id: string
  readonly title: () => string
  readonly icon: FunctionComponent
  readonly Content: FunctionComponent<SectionProps>
  /** Whether to show the section. By default, it is always shown. */
  readonly isShown?: (props: SectionProps) => boolean
}

/** The sections of the settings dialog, in their order. */
export const sections: readonly Section[] = [
  {
    id: 'profile',
    title: () => t.directory.profile,
    icon: icons.PersonIcon,
    Content: lazy(async () => (await import('./profile.tsx')).ProfileSettings)
  },
  {
    id: 'appearance',
    title: () => t.appearance.title,
    icon: icons.ThemeIcon,
    Content: lazy(async () => (await import('./appearance.tsx')).Appearance)
  },
  {
    id: 'notifications',
    title: () => t.notifications.title,
    icon: icons.BellIcon,
    Content: lazy(async () => (await import('./notifications.tsx')).Notifications),
    isShown: ({ account }) => !account.storesNothing
  },
  {
    id: 'privacy',
    title: () => t.privacy.title,
    icon: icons.ShieldIcon,
    Content: lazy(async () => (await import('./privacy.tsx')).PrivacySettings)
  },
  {
    id: 'devices',
    title: () => t.accounts.title,
    icon: icons.LockIcon,
    Content: lazy(async () => (await import('./devices.tsx')).DeviceSettings)
  },
  {
    id: 'shortcuts',
    title: () => t.shortcuts.title,
    icon: icons.KeyboardIcon,
    Content: lazy(async () => (await import('./shortcut-list.tsx')).ShortcutList),
    isShown: () => hasKeyboard.matches
  }
]
