import { groupSession } from '@ringset/protocol'
import { loadedExtras, withExtras } from '../lazy.ts'
import type { CallOptions } from '../message-api.ts'
import type { GroupCall } from './group.ts'
import type { Group } from './group-api.ts'

type Method = Exclude<keyof Group, 'name' | 'session'>

/** The position of each method's `CallOptions` among its arguments. */
const optionsAt: Readonly<Record<Method, number>> = {
  create: 1,
  info: 0,
  members: 0,
  memberPage: 0,
  update: 1,
  add: 1,
  remove: 1,
  join: 0,
  leave: 0,
  successor: 0,
  decline: 1,
  setRole: 2,
  setOwner: 1,
  mute: 1,
  unmute: 1,
  invite: 0,
  revokeInvitation: 0,
  dissolve: 0,
  delete: 0,
  readBy: 1,
  receipts: 0
}

/** A `GroupHandle`, or a stand-in whose calls first fetch the extras. Throws BAD_SESSION. */
export function lazyGroup(name: string, call: GroupCall): Group {
  const extras = loadedExtras()
  if (extras) return new extras.GroupHandle(name, call)
  const methods = Object.entries(optionsAt).map(([method, at]) => [
    method,
    async (...given: unknown[]) =>
      await withExtras(({ GroupHandle }) => {
        const group = new GroupHandle(name, call)
        return Reflect.apply(group[method as Method], group, given)
      }, given[at] as CallOptions)
  ])
  return { name, session: groupSession(name), ...Object.fromEntries(methods) }
}
