import { useLayoutEffect, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { titleOf } from '../../model/destination.ts'
import type { Stop } from '../../model/reading/catch-up.ts'
import { DownIcon } from '../icons.tsx'
import { addressOf, goTo } from '../page-state.ts'

const listOf = (): HTMLElement => document.querySelector('.sidebar nav')!

/**
 * The lines of the list, keyed by their link addresses. The list lacks some conversations, such as
 * archived ones.
 */
function linesOf(): Map<string | null, HTMLElement> {
  return new Map([...listOf().querySelectorAll('a')].map(line => [line.getAttribute('href'), line]))
}

function sideOf(element: HTMLElement | undefined): 'above' | 'below' | undefined {
  if (element === undefined) return 'below'
  const line = element.getBoundingClientRect()
  const { top, bottom } = listOf().getBoundingClientRect()
  const middle = line.top + line.height / 2
  return middle < top ? 'above' : middle > bottom ? 'below' : undefined
}

/**
 * Indicates the unread direct messages and mentions that are outside the visible part of the list.
 */
export function UnreadSign({ chat }: { readonly chat: Chat }) {
  const { finder } = chat
  const isMainList = finder.name.value === '' && finder.folder.value === 'chats'
  const urgent = chat.catchUp.others.value.filter(
    ({ kind, place }) => isMainList && !place.thread && (kind === 'direct' || kind === 'mention')
  )
  const [hidden, setHidden] = useState({ keys: '', isAbove: false })
  const measure = (): void => {
    const lines = linesOf()
    const sideOfStop = ({ place }: Stop) => sideOf(lines.get(addressOf(place)))
    // A narrow window does not show the list beside a conversation.
    const away = listOf().offsetParent ? urgent.filter(sideOfStop) : []
    const keys = away.map(({ key }) => key).join('\n')
    const isAbove = away.length > 0 && sideOfStop(away[0]!) === 'above'
    if (keys !== hidden.keys || isAbove !== hidden.isAbove) setHidden({ keys, isAbove })
  }
  useLayoutEffect(() => {
    const list = listOf()
    // A ResizeObserver also reports the initial size.
    const resizes = new ResizeObserver(measure)
    const changes = new MutationObserver(measure)
    resizes.observe(list)
    changes.observe(list, { childList: true, subtree: true })
    list.addEventListener('scroll', measure)
    return () => {
      resizes.disconnect()
      changes.disconnect()
      list.removeEventListener('scroll', measure)
    }
  })
  const hiddenKeys = new Set(hidden.keys.split('\n'))
  const [first, ...more] = urgent.filter(({ key }) => hiddenKeys.has(key))
  if (first === undefined) return null
  const show = (): void => {
    const line = linesOf().get(addressOf(first.place))
    line?.scrollIntoView({ block: 'center' })
    if (line) line.focus()
    else goTo(first.place)
  }
  return (
    <button type="button" class="unread-sign" data-above={hidden.isAbove} onClick={show}>
      <DownIcon />
      <span>
        {t.catchUp.offScreen} <bdi>{titleOf(first.conversation)}</bdi>
      </span>
      {more.length > 0 && <b> +{more.length}</b>}
    </button>
  )
}
