import type { Conversation } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { GuestIcon, LockIcon } from '../icons.tsx'

interface Props {
  readonly chat: Chat
  readonly group: Pick<NonNullable<Conversation['group']>, 'name' | 'joining'> | undefined
}

/** The lock icon for a group that users cannot join freely. */
export function Lock({ group }: Pick<Props, 'group'>) {
  if ((group?.joining ?? 'open') === 'open') return null
  return (
    <span class="mark audience" role="img" title={t.team.closed} aria-label={t.team.closed}>
      <LockIcon />
    </span>
  )
}

/** The icons in the list that show who can read a group. */
export function Audience({ chat, group }: Props) {
  const { hasGuests } = t.team
  return (
    <>
      <Lock group={group} />
      {group && chat.guestGroups.has(group.name) && (
        <span class="mark audience guests" role="img" title={hasGuests} aria-label={hasGuests}>
          <GuestIcon />
        </span>
      )}
    </>
  )
}
