import type { GroupInfo } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import type { ConversationProps } from './conversation-props.ts'
import { type Obstacle, ObstacleNote } from './obstacle-note.tsx'

interface OutsiderProps extends ConversationProps {
  readonly group: GroupInfo
}

/** The footer shown for a dissolved group, or to a non-member. */
export function OutsiderNote(props: OutsiderProps) {
  return <ObstacleNote chat={props.chat} {...blockerOf(props)} />
}

function blockerOf({ chat, open: { live }, group }: OutsiderProps): Obstacle {
  const texts = t.groupObstacles
  const join = () => chat.join({ kind: 'group', name: group.name })
  if (group.dissolved) return { text: texts.dissolved }
  if (group.state === 'removed') return { text: texts.removed }
  if (group.state === 'requested') {
    const actions = { [texts.withdraw]: () => live.group!.leave() }
    return { text: texts.requested, actions }
  }
  const text = group.state === 'left' ? texts.left : texts.notMember
  if (group.joining === 'closed') return { text: texts.needsInvitation(text) }
  return { text, actions: { [group.joining === 'open' ? texts.join : texts.askToJoin]: join } }
}
