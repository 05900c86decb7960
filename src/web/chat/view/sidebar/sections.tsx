import { effect, signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { localValues, preferenceKeys } from '../../model/browser-storage.ts'
import type { Chat } from '../../model/chat.ts'
import { type SectionName, sectionNames, sectionOf } from '../../model/sections.ts'
import { BackIcon } from '../icons.tsx'
import { isNarrow, listChoice } from '../page-state.ts'
import type { SectionProps } from '../settings/section-props.ts'
import { ConversationItem } from './conversation-item.tsx'

const stored = localValues.get(preferenceKeys.foldedSections)
const folded = signal<readonly unknown[]>(Array.isArray(stored) ? stored : [])

/** Whether the list has sections, which depends on the user's choice, the team and the window. */
export function useSections(chat: Chat): boolean {
  useLayoutEffect(
    () =>
      effect(() => {
        const isDefault = chat.people.isTeam.value && !isNarrow.value
        chat.finder.wantsSections.value =
          listChoice.value === 'auto' ? isDefault : listChoice.value === 'sections'
      }),
    [chat]
  )
  return chat.finder.wantsSections.value
}

interface SectionsProps extends SectionProps {
  /**
   * The list items for rooms and drafts. They come last, so that they do not shift the
   * conversations.
   */
  readonly others: readonly ComponentChildren[]
}

/** Shows one line per conversation. Collapsed sections show only open and unread conversations. */
export function Sections({ account, chat, others }: SectionsProps) {
  const open = chat.open.value
  const toggle = (name: SectionName): void => {
    const rest = folded.value.filter(other => other !== name)
    folded.value = rest.length < folded.value.length ? rest : [...rest, name]
    if (!account.storesNothing) localValues.set(preferenceKeys.foldedSections, folded.value)
  }
  const section = (name: SectionName) => {
    const all = chat.finder.shown.value.filter(conversation => sectionOf(conversation) === name)
    if (all.length === 0) return null
    const isFolded = folded.value.includes(name)
    const shown = all.filter(
      conversation =>
        !isFolded ||
        chat.countsOf(conversation).notified > 0 ||
        chat.drafts.marks.value.get(conversation.session)?.kind === 'failed' ||
        (open?.kind === 'conversation' && open.live.session === conversation.session)
    )
    return (
      <div key={name}>
        <h2 class="section-title">
          <button type="button" aria-expanded={!isFolded} onClick={() => toggle(name)}>
            <BackIcon />
            {t.list.sections[name]} <span class="count">{all.length}</span>
          </button>
        </h2>
        <ul>
          {shown.map(conversation => (
            <ConversationItem
              key={conversation.session}
              chat={chat}
              conversation={conversation}
              isLine
            />
          ))}
        </ul>
      </div>
    )
  }
  return (
    <>
      {sectionNames.map(section)}
      {others.length > 0 && (
        <div>
          <h2 class="section-title">
            <span>{t.list.sections.others}</span>
          </h2>
          <ul>{others}</ul>
        </div>
      )}
    </>
  )
}
