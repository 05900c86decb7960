import { useEffect, useState } from 'preact/hooks'
import type { Chat } from '../model/chat.ts'
import type { OpenConversation } from '../model/open-conversation.ts'
import { loadedMax } from '../model/people/names.ts'
import { PeopleSearch } from '../model/people/people-search.ts'

function useSearch(chat: Chat, text: string, limit?: number): PeopleSearch {
  const [search] = useState(() => new PeopleSearch(chat.people, limit))
  useEffect(() => search.find(text), [text])
  return search
}

/** The uids of the other people in the directory who match `text`. */
export function usePeopleSearch(chat: Chat, text: string): string[] {
  return useSearch(chat, text)
    .found.value.map(({ uid }) => uid)
    .filter(uid => uid !== chat.uid)
}

const typingPauseMs = 150

/**
 * Searches a large group's members. Small groups need no search, since their profiles are already
 * loaded. It finds the matching profiles, and adds their users to the list of members if that is
 * incomplete.
 * @param limit the maximum number of results; see `Directory.search`
 * @returns whether additional members may match
 */
export function useMemberSearch(
  chat: Chat,
  open: OpenConversation | undefined,
  text: string,
  limit?: number
): boolean {
  const count = open?.snapshot.value.group?.memberCount ?? 0
  const search = useSearch(chat, count > loadedMax ? text : '', limit)
  const uids = search.found.value.map(({ uid }) => uid)
  const isNeeded = text !== '' && open?.lacksMembers.value
  useEffect(() => {
    if (!isNeeded) return undefined
    const timer = setTimeout(() => {
      // After a failure the list stays as it is, and the next keystroke tries again.
      for (const query of [{ prefix: text }, { uids }])
        open.live.loadMoreMembers(query).catch(() => {})
    }, typingPauseMs)
    return () => clearTimeout(timer)
  }, [isNeeded, text, uids.join()])
  return search.hasMore.value
}
