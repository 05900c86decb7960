import { isBreak, parseSession } from '@ringset/protocol'
import type { Message } from '@ringset/protocol/packets'
import type { ReplicaApi } from '@ringset/raft'
import { isPresent, messagesOf } from '@ringset/router/rows'
import type { TableView } from '@ringset/routing-table'
import { freshState, rowsOf } from '../invariants/router-rows.ts'
import type { World } from '../world.ts'

/**
 * Decodes the rows of any replica. It is shared, because constructing it costs far more than a
 * read.
 */
const reader = freshState()

/** The newest table of any running node. */
export function newestView({ nodes }: World): TableView {
  const views = nodes.filter(({ alive }) => alive).map(({ keeper }) => keeper.view())
  return views.reduce((newest, view) => (view.epoch > newest.epoch ? view : newest))
}

export function allSessions({ sessions, groups }: World): string[] {
  return [...sessions, ...(groups?.sessions ?? [])]
}

export function homeOf(view: TableView, session: string): string {
  return view.owner(view.slotOf(parseSession(session).routingKey))!.setId
}

/** A session as a replica has applied it. */
export function sessionAt(api: ReplicaApi, view: TableView, session: string) {
  const rows = rowsOf(api)
  const { sessions, groups, catalog } = reader
  catalog.reset()
  const row = sessions.get(rows, view.slotOf(parseSession(session).routingKey), session)
  return {
    messages: [...messagesOf(rows, row, 1, row.latest)],
    roster: [...groups.members(rows, row)]
  }
}

export const sendingKey = ({ from, deviceId, clientMsgId }: Message): string =>
  `${from}/${deviceId}/${clientMsgId}`

/** Describes a session whose copy in a member's set differs from the home set's (I-2). */
export function unequalCopy(world: World): string | undefined {
  const view = newestView(world)
  for (const session of allSessions(world)) {
    const at = (setId: string) => sessionAt(world.leadersOf(setId)[0]!.api, view, session)
    const home = at(homeOf(view, session))
    const present = home.roster.filter(isPresent).map(({ uid }) => uid)
    const uids = world.members(session) ?? present
    for (const setId of new Set(uids.map(uid => view.owner(view.slotOf(uid))!.setId))) {
      const [own, other] = [home, at(setId)].map(({ messages }) => messages.map(shown))
      const first = [...own!, ''].findIndex((text, i) => text !== (other![i] ?? ''))
      if (first >= 0)
        return `${setId} has ${other![first]} in ${session}, but its home set has ${own![first]}`
    }
  }
  return undefined
}

/** Identifies a message and its position in its session. */
export const shown = (message: Message): string =>
  `${message.msgid} (${isBreak(message) ? 'break' : sendingKey(message)})`
