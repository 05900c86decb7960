import { signal } from '@preact/signals'
import { type ComponentChildren, createContext, type VNode } from 'preact'
import { useContext, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import type { Notices } from '../../model/notices.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon } from '../icons.tsx'
import { closeOnBack, navigations } from '../page-state.ts'

interface OpenOverlay {
  readonly key: number
  readonly node: VNode
}

/** The open dialogs and menus, topmost last. */
const overlays = signal<readonly OpenOverlay[]>([])
let lastKey = 0

const Overlay = createContext<{ chat: Chat; notices: Notices; close(): void } | undefined>(
  undefined
)

/** @param node an element that renders a `Dialog` or a `Menu` */
export function showOverlay(node: VNode): void {
  overlays.value = [...overlays.peek(), { key: ++lastKey, node }]
  closeOnBack(closeTopmost)
}

/**
 * Asks before the topmost dialog discards an element with a question in `data-unsaved`.
 * It uses `confirm`, because one Escape key can close both a dialog and another that it has opened.
 */
export function mayDiscard(dialog = [...document.querySelectorAll('dialog')].at(-1)): boolean {
  const question = dialog?.querySelector<HTMLElement>('[data-unsaved]')?.dataset.unsaved
  return question === undefined || confirm(question)
}

function closeTopmost(): boolean {
  const open = overlays.peek()
  if (mayDiscard()) overlays.value = open.slice(0, -1)
  if (overlays.peek().length > 0) closeOnBack(closeTopmost)
  return open.length > 0
}

export function useOverlay() {
  return useContext(Overlay)!
}

/** Renders the open dialogs and menus, which close when the URL changes or the session ends. */
export function Overlays({ chat }: { readonly chat: Chat }) {
  const { notices } = chat
  useLayoutEffect(() => {
    const closeAll = (): void => {
      overlays.value = []
    }
    const stop = navigations.subscribe(closeAll)
    return () => {
      stop()
      closeAll()
    }
  }, [])
  const close = (key: number): void => {
    overlays.value = overlays.peek().filter(other => other.key !== key)
  }
  return (
    <>
      {overlays.value.map(({ key, node }) => (
        <Overlay.Provider key={key} value={{ chat, notices, close: () => close(key) }}>
          {node}
        </Overlay.Provider>
      ))}
      <Notice notices={notices} />
    </>
  )
}

/**
 * Properties of a modal `dialog` element. The browser keeps the focus inside, closes it with the
 * Escape key, and returns the focus.
 */
export function useModal() {
  const { close } = useOverlay()
  const ref = useRef<HTMLDialogElement>(null)
  /** Track where the press began, since dragging a selection out also clicks the backdrop. */
  const pressed = useRef<EventTarget | null>(null)
  useLayoutEffect(() => {
    const dialog = ref.current!
    dialog.showModal()
    return () => dialog.close()
  }, [])
  return {
    ref,
    onClose: ({ target }: Event) => {
      const dialog = target as HTMLDialogElement
      // Keep the overlay open if this dialog, such as a placeholder, was replaced by another.
      if (!dialog.isConnected) return
      // Reopen it, because browsers do not let a page cancel every Escape key.
      if (mayDiscard(dialog)) close()
      else dialog.showModal()
    },
    onPointerDown: ({ target }: Event) => {
      pressed.current = target
    },
    onClick: ({ target }: Event) => {
      if (target === ref.current && target === pressed.current && mayDiscard()) close()
    }
  }
}

interface DialogProps {
  readonly title: string
  readonly class?: string
  readonly children: ComponentChildren
}

export function Dialog({ title, children, ...rest }: DialogProps) {
  const { notices, close } = useOverlay()
  const id = useId()
  useLayoutEffect(() => {
    notices.dismiss()
    return notices.holdFailures()
  }, [])
  return (
    <dialog class={`dialog ${rest.class ?? ''}`} aria-labelledby={id} {...useModal()}>
      <header>
        <h2 id={id} dir="auto">
          {title}
        </h2>
        <IconButton
          icon={CloseIcon}
          label={t.common.close}
          onClick={() => mayDiscard() && close()}
        />
      </header>
      <div class="dialog-body">{children}</div>
      {/* The rest of the page is inert, including for screen readers. */}
      <Notice notices={notices} />
    </dialog>
  )
}

function Notice({ notices }: { readonly notices: Notices }) {
  const notice = notices.current.value
  return (
    <div class="notice" aria-live="polite">
      {notice && <p class={notice.isFailure ? 'problem' : undefined}>{notice.text}</p>}
    </div>
  )
}

interface FormDialogProps extends DialogProps {
  /** The button label. */
  readonly action: string
  readonly isDangerous?: boolean
  /** The dialog closes on success, and shows the error on failure. */
  readonly onSubmit: (values: Record<string, string>) => unknown
}

export function FormDialog({ title, action, isDangerous, onSubmit, children }: FormDialogProps) {
  const { notices, close } = useOverlay()
  const [isBusy, setBusy] = useState(false)
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (isBusy) return
    const values = Object.fromEntries(new FormData(event.currentTarget as HTMLFormElement))
    setBusy(true)
    if (await notices.attempt(() => onSubmit(values as Record<string, string>))) close()
    setBusy(false)
  }
  return (
    <Dialog title={title}>
      <form class="fields" onSubmit={submit}>
        {children}
        <div class="answers">
          <button type="button" class="secondary" autofocus={isDangerous} onClick={close}>
            {t.common.cancel}
          </button>
          <button
            type="submit"
            class={isDangerous ? 'primary danger' : 'primary'}
            aria-busy={isBusy}
          >
            {action}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

/** Asks for confirmation before an action that cannot be undone. */
export function confirmAction(
  { title, text, action }: Record<'title' | 'text' | 'action', string>,
  run: () => unknown
) {
  showOverlay(
    <FormDialog title={title} action={action} isDangerous onSubmit={run}>
      <p>{text}</p>
    </FormDialog>
  )
}
