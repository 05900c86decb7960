import type { FunctionComponent } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { showOverlay, useModal, useOverlay } from './overlay.tsx'

export interface MenuItem {
  readonly label: string
  readonly icon?: FunctionComponent
  /** Shown instead of the label, in a row above the other items. */
  readonly symbol?: string
  readonly isChecked?: boolean
  readonly isDangerous?: boolean
  /** The item's action. If it fails, the page shows the error. */
  readonly run: () => unknown
}

/** Falsy entries are ignored, so that items can be conditional. */
export type MenuEntries = readonly (MenuItem | false | undefined)[]

const marginPx = 8
const steps: Record<string, number> = { ArrowUp: -1, ArrowLeft: -1, ArrowDown: 1, ArrowRight: 1 }

/** A function is called as a hook while the menu renders, so the menu can follow live data. */
type Live<T> = T | (() => T)

/** Opens a menu at the event's button or pointer position, or at the bottom of a phone screen. */
export function showMenu(event: MouseEvent, label: Live<string>, entries: Live<MenuEntries>): void {
  event.preventDefault()
  const button = event.currentTarget instanceof HTMLButtonElement ? event.currentTarget : undefined
  const anchor = button?.getBoundingClientRect() ?? new DOMRect(event.clientX, event.clientY)
  showOverlay(<Menu label={label} anchor={anchor} entries={entries} />)
}

interface MenuProps {
  readonly label: Live<string>
  readonly anchor: DOMRect
  readonly entries: Live<MenuEntries>
}

function Menu({ label: given, anchor, entries }: MenuProps) {
  const label = typeof given === 'string' ? given : given()
  const items = (typeof entries === 'function' ? entries() : entries).filter(entry => !!entry)
  const { notices } = useOverlay()
  const modal = useModal()
  useLayoutEffect(() => place(modal.ref.current!, anchor), [items.length])
  const onKeyDown = (event: KeyboardEvent): void => {
    const buttons = [...modal.ref.current!.querySelectorAll('button')]
    const current = buttons.indexOf(event.target as HTMLButtonElement)
    const step = steps[event.key]
    const next = step ? (current + step) % buttons.length : { Home: 0, End: -1 }[event.key]
    if (next !== undefined) buttons.at(next)!.focus()
    else if (event.key === 'Tab') modal.ref.current!.close()
    else return
    event.preventDefault()
  }
  const buttonOf = ({ label, icon: Icon, symbol, isChecked, isDangerous, run }: MenuItem) => (
    <button
      type="button"
      key={label}
      class={isDangerous ? 'danger' : undefined}
      {...(isChecked === undefined
        ? { role: 'menuitem' }
        : { role: 'menuitemcheckbox', 'aria-checked': isChecked })}
      aria-label={symbol && label}
      onClick={() => {
        // Close first, because the browser restores focus and the action may move it.
        modal.ref.current!.close()
        void notices.attempt(run)
      }}
    >
      {Icon && <Icon />}
      {symbol ?? label}
    </button>
  )
  return (
    <dialog class="menu" aria-label={label} {...modal}>
      <p aria-hidden="true" dir="auto">
        {label}
      </p>
      <div role="menu" aria-label={label} onKeyDown={onKeyDown}>
        <div class="symbols">{items.filter(({ symbol }) => symbol).map(buttonOf)}</div>
        {items.filter(({ symbol }) => !symbol).map(buttonOf)}
      </div>
    </dialog>
  )
}

/** Positions the menu below the anchor, or else above it, and towards the middle of the window. */
function place(menu: HTMLElement, anchor: DOMRect): void {
  const { offsetWidth: width, offsetHeight: height } = menu
  const left = anchor.left > innerWidth * 0.55 ? anchor.right - width : anchor.left
  const top = anchor.bottom + height + marginPx > innerHeight ? anchor.top - height : anchor.bottom
  menu.style.setProperty('--left', `${Math.max(marginPx, left)}px`)
  menu.style.setProperty('--top', `${Math.max(marginPx, top)}px`)
}
