import { RingsetError } from '@ringset/base'
import { groupSession } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import { type GroupExtras, type PayloadOf, packet } from '@ringset/protocol/packets'
import { findReaders } from '@ringset/route-client'
import { changeIds } from '../../client/groups/change-ids.ts'
import { type GroupCall, GroupHandle } from '../../client/groups/group.ts'
import type { Group } from '../../client/groups/group-api.ts'
import type { CallOptions } from '../../client/message-api.ts'
import type { BackendLink, Call, CallPath } from './call.ts'

/** See `LogicClient.group`. */
export interface GroupOptions {
  readonly uid?: string | undefined
  readonly key?: string | undefined
  /** As in `BackendCallOptions`, for all calls of the handle. */
  readonly waitForSet?: boolean | undefined
}

type Method = Exclude<keyof Group, 'name' | 'session'>

const groupFields = rules.fields({
  uid: rules.optional(rules.uid, ''),
  key: rules.optional(rules.key),
  waitForSet: rules.optional(rules.flag)
})

/** The index of each method's `CallOptions` argument. The compiler checks that it comes last. */
const optionsAt: {
  [M in Method]: Required<Parameters<Group[M]>> extends [...infer Rest, unknown]
    ? Rest['length']
    : never
} = {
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

/**
 * A group handle in which each method is one `Call`, however many requests it needs.
 * @param extras what `create` and `update` change in the same step.
 */
export function backendGroup(
  link: BackendLink,
  path: CallPath,
  name: string,
  options: GroupOptions,
  extras?: GroupExtras
): Group {
  const { uid, key, waitForSet } = groupFields(options, 'group.options')
  const identify = changeIds(key)
  const sendIn =
    (call: Call): GroupCall =>
    (kind, request) => {
      const { action = '' } = (request as Partial<PayloadOf<'GROUP_CHANGE'>>).change ?? {}
      const more = extras && ['create', 'update'].includes(action) && { extras }
      const payload = { ...request, uid, ...identify(request), ...more } as never
      if (kind === 'READ_BY') return readersOf(link, call, name, payload) as never
      return call.request(name, kind, payload) as never
    }
  const group: Record<string, unknown> = { name, session: groupSession(name) }
  for (const method of Object.keys(optionsAt) as Method[]) {
    group[method] = (...given: unknown[]) => {
      const { signal, timeoutMs } = (given[optionsAt[method]] ?? {}) as CallOptions
      return path.run(`group.${method}`, { signal, timeoutMs, waitForSet }, call => {
        const handle = new GroupHandle(name, sendIn(call))
        return Reflect.apply(handle[method], handle, given)
      })
    }
  }
  return group as unknown as Group
}

function readersOf(
  { env, route }: BackendLink,
  call: Call,
  name: string,
  request: PayloadOf<'READ_BY'>
) {
  return call.start<'READ_BY'>([name], options =>
    findReaders(env, route, request, options, result =>
      options.onDone(result instanceof RingsetError ? result : packet('READ_BY_OK', result))
    )
  )
}
