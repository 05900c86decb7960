import { isGroup, parseSession } from '@ringset/protocol'
import { hasDisappeared, isContent } from '@ringset/protocol/packets'
import {
  getMessage,
  msgidsOf,
  PairParticipant,
  readMessage,
  readStateOf
} from '@ringset/router/rows'
import type { World } from '../world.ts'
import { freshState, rowsOf } from './router-rows.ts'

/**
 * Describes outstanding work in conversations with a retention policy. Expired messages must be
 * gone from all sets, and each copy must have derived the same data as its home set, regardless of
 * where the copy started.
 */
export function expiryProblem(world: World): string | undefined {
  const view = world.nodes.find(({ retired }) => !retired)!.keeper.view()
  const setOf = (key: string): string => view.owner(view.slotOf(key))!.setId
  for (const { session, overdue } of world.amender?.expiring ?? []) {
    const parts = parseSession(session)
    const slot = view.slotOf(parts.routingKey)
    const home = copyIn(world, setOf(parts.routingKey), slot, session)
    if (home === undefined) return `the home of ${session} has no leader`
    const kept = home.content.find(one => !hasDisappeared(one) && overdue.includes(one.msgid))
    if (kept !== undefined) return `${session} keeps the expired message ${kept.msgid}`
    const uids = parts.type === 'p2p' ? parts.members : home.roster.map(({ uid }) => uid)
    const needing = new Set([parts.routingKey, ...uids].map(setOf))
    for (const { id } of view.table!.sets) {
      const copy = copyIn(world, id, slot, session)
      if (copy === undefined) continue
      const keptFrom = needing.has(id) ? home.row.first : home.row.latest + 1
      for (let msgid = 1; msgid < keptFrom; msgid++) {
        if (getMessage(copy.rows, slot, session, msgid)) return `${id} keeps ${session} ${msgid}`
      }
      if (needing.has(id) && copy.derived !== home.derived) {
        return `${id} has ${copy.derived} for ${session}, but its home set has ${home.derived}`
      }
    }
    for (const [position, uid] of isGroup(session) ? [] : uids.entries()) {
      const copy = copyIn(world, setOf(uid), slot, session)
      if (copy === undefined) continue
      const { unread, readTo } = readStateOf(new PairParticipant(copy.row, position))
      const { length } = copy.content.filter(
        ({ msgid, from, header }) => msgid > readTo && from !== uid && !header?.withheld
      )
      if (unread !== length)
        return `${uid} has ${unread} unread messages in ${session}, not ${length}`
    }
  }
  return undefined
}

function copyIn(world: World, setId: string, slot: number, session: string) {
  const [leader] = world.leadersOf(setId)
  if (leader === undefined) return undefined
  const rows = rowsOf(leader.api)
  const { sessions, groups, retention } = freshState()
  const row = sessions.get(rows, slot, session)
  const { first, latest, state } = row
  const messages = [...msgidsOf(rows, slot, session, latest, first)].flatMap(
    msgid => readMessage(rows, row, msgid) ?? []
  )
  const roster = [...groups.members(rows, row)]
    .map(member => ({ ...member, sentTo: groups.activity(rows, row, member.uid).sentTo }))
    .sort((a, b) => (a.uid < b.uid ? -1 : 1))
  const counts = [state, retention.base(rows, row).state].map(({ ordinal, preview, members }) => [
    ordinal,
    preview,
    members.map(({ sent }) => sent)
  ])
  const members = roster.map(member => Object.entries(member).sort())
  const stubs = messages.filter(hasDisappeared).map(({ msgid }) => msgid)
  const derived = JSON.stringify([first, latest, messages.length, stubs, counts, members])
  return { rows, row, content: messages.filter(isContent), roster, derived }
}
