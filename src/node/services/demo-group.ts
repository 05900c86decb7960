import { randomInt } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { groupSession } from '@ringset/protocol'
import { messageTypes } from '@ringset/protocol/content'
import { blankChange, type GroupChange } from '@ringset/protocol/packets'
import { demoGroup } from '@ringset/services/sign-in'
import type { RouteHandler } from '../control/route-handler.ts'

const { name, owner } = demoGroup
const session = groupSession(name)

const creation: GroupChange = {
  ...blankChange,
  action: 'create',
  uids: [owner],
  settings: {
    description: 'Everyone who signs in on this page joins this group.',
    joining: 'open',
    history: 'all'
  }
}

/**
 * The welcome message. It avoids Markdown lists, which would make the page load a library on every
 * first visit.
 */
const welcome = `Welcome to **ringset**! Some things to try:
• *Switch user* opens a tab for a second name.
• Type \`@\` to mention a member.
• Each message has a menu to reply, react, edit and forward.
• The \`+\` above the conversations creates groups and enters rooms.`

/**
 * Creates the open demo group with its first message, unless a group has that name. Several entry
 * points may do this at the same time.
 */
export async function ensureDemoGroup(routes: RouteHandler): Promise<void> {
  const id = randomInt(1, 2 ** 48)
  try {
    const request = { uid: '', session, id, change: creation }
    const { msgid } = await routes.call(name, 'GROUP_CHANGE', request)
    // An earlier attempt may have stopped after creating the group, which uses the first msgid.
    if (msgid > 1) return
  } catch (error) {
    if (
      error instanceof RingsetError &&
      ['GROUP_EXISTS', 'GROUP_NAME_TAKEN', 'GROUP_DISSOLVED'].includes(error.code)
    )
      return
    throw error
  }
  const content = { type: messageTypes.text, body: Buffer.from(welcome) }
  await routes.call(name, 'APPEND', {
    session,
    uid: owner,
    deviceId: 'entry',
    clientMsgId: 1,
    ...content
  })
}
