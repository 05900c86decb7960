import { useLayoutEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon } from '../icons.tsx'
import { lazy } from '../lazy.tsx'
import { closeView, sideView } from './shown-view.ts'

const ListView = lazy(async () => (await import('../personal/lists.tsx')).ListView)
const LaterView = lazy(async () => (await import('../later/later-list.tsx')).LaterView)
const SearchView = lazy(async () => (await import('../search/search-view.tsx')).SearchView)

export function SideView({ chat, isHidden }: { readonly chat: Chat; readonly isHidden: boolean }) {
  useLayoutEffect(() => closeView, [chat])
  const view = sideView.value
  if (!view) return null
  const title = { ...t.ownLists, search: t.search.title, later: t.later.title }[view.kind]
  const close = (): void => {
    closeView()
    requestAnimationFrame(() =>
      document.querySelector<HTMLElement>('.sidebar nav a')?.focus({ preventScroll: true })
    )
  }
  return (
    <section
      class="side-view"
      aria-label={title}
      hidden={isHidden}
      onKeyDown={({ key }) => key === 'Escape' && close()}
    >
      <header>
        <h2>{title}</h2>
        <IconButton icon={CloseIcon} label={t.common.close} onClick={close} />
      </header>
      {view.kind === 'search' ? (
        <SearchView key={view} chat={chat} {...view} />
      ) : view.kind === 'later' ? (
        <LaterView chat={chat} />
      ) : (
        <ListView key={view} chat={chat} kind={view.kind} />
      )}
    </section>
  )
}
