import { useSignal } from '@preact/signals'
import { t } from '../../language/language.ts'
import { SignOutIcon } from '../icons.tsx'
import { Dialog, mayDiscard, showOverlay, useOverlay } from '../overlays/overlay.tsx'
import type { SectionProps } from './section-props.ts'
import { sections } from './sections.ts'

/** @param first the id of the section that is shown first */
export function showSettings(props: SectionProps, first?: string): void {
  showOverlay(<Settings {...props} first={first} />)
}

/**
 * The settings dialog. Unlike its sections, it is in the initial bundle, so that signing out needs
 * no network.
 */
function Settings({ first, ...props }: SectionProps & { readonly first: string | undefined }) {
  const { notices, close } = useOverlay()
  const chosen = useSignal(first)
  const shown = sections.filter(({ isShown }) => isShown?.(props) ?? true)
  const current = shown.find(({ id }) => id === chosen.value) ?? shown[0]!
  const signOut = (): void => {
    if (!mayDiscard()) return
    close()
    void props.account.requestSignOut()
  }
  return (
    <Dialog title={t.settings.title} class="settings">
      <nav aria-label={t.settings.sections}>
        {shown.map(({ id, title, icon: Icon }) => (
          <button
            type="button"
            key={id}
            aria-current={id === current.id}
            autofocus={id === current.id}
            onClick={() => {
              if (id !== current.id && !mayDiscard()) return
              notices.dismiss()
              chosen.value = id
            }}
          >
            <Icon />
            {title()}
          </button>
        ))}
        <button type="button" class="sign-out" onClick={signOut}>
          <SignOutIcon />
          {t.signOut.action}
        </button>
      </nav>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls a long section. */}
      <section key={current.id} aria-label={current.title()} tabIndex={0}>
        <current.Content {...props} />
      </section>
    </Dialog>
  )
}
