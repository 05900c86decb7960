import type { GroupChange } from '@ringset/protocol/packets'
import { it } from 'vitest'
import { far, GroupWorld, near } from '../support/group-world.ts'
import { expectRecorded } from './recorded.ts'

const [owner, admin, member] = near
const [muted, removed, outsider] = far
const [target, newcomer] = far.slice(3) as [string, string]
const actors = { owner, admin, member, muted, removed, outsider, backEnd: '' }
const farFutureMs = 2 ** 42

const variants: Record<string, GroupChange['settings']> = {
  closed: { joining: 'closed', adding: 'admins', posting: 'admins' },
  open: { joining: 'open', adding: 'members' },
  approval: { joining: 'approval' },
  archived: { joining: 'open', adding: 'members', status: 'archived' }
}

/** Each actor attempts these changes in order. */
const attempts: [GroupChange['action'], Partial<GroupChange>?][] = [
  ['add', { uids: [newcomer] }],
  ['add', { uids: [removed] }],
  ['invite'],
  ['update', { settings: { title: 'Another' } }],
  ['mute', { uids: [target], untilMs: farFutureMs }],
  ['mute', { uids: [admin], untilMs: farFutureMs }],
  ['remove', { uids: [target] }],
  ['remove', { uids: [owner] }],
  ['role', { uids: [member], role: 'admin' }],
  ['join'],
  ['leave'],
  ['dissolve']
]

function decisions(uid: string, settings: GroupChange['settings'], largeGroupAbove: number) {
  const world = new GroupWorld({ limits: { largeGroupAbove } })
  world.change(owner, 'create', { uids: [admin, member, muted, removed, target] })
  world.change(owner, 'role', { uids: [admin], role: 'admin' })
  world.change(owner, 'mute', { uids: [muted], untilMs: farFutureMs })
  world.change(owner, 'remove', { uids: [removed] })
  world.change(owner, 'update', { settings })
  const sent = uid === '' ? [] : [world.send(uid)]
  return [
    ...sent.map(result => `send=${typeof result === 'number' ? 'stored' : result}`),
    // A back end is not a member.
    ...attempts
      .filter(([action]) => uid !== '' || (action !== 'join' && action !== 'leave'))
      .map(([action, fields]) => `${action}=${world.change(uid, action, fields)}`)
  ]
}

it('the commands of groups decide as in earlier releases', () => {
  const lines = Object.entries({ small: 100, large: 2 }).flatMap(([size, largeAbove]) =>
    Object.entries(variants).flatMap(([variant, settings]) =>
      Object.entries(actors).map(([actor, uid]) =>
        [size, variant, `${actor}:`, ...decisions(uid, settings, largeAbove)].join(' ')
      )
    )
  )
  const rule = 'replicas of two releases must decide alike, so a changed rule needs a feature level'
  expectRecorded('group-rules.txt', lines, rule)
})
