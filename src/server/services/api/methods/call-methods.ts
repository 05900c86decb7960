import { RingsetError } from '@ringset/core/base/errors.ts'
import { callTargetOf } from '../../features/calls/call-access.ts'
import { turnCredentials } from '../../features/calls/turn-credentials.ts'
import type { Methods } from '../method.ts'
import { pageTokenOf, positionOf } from '../page-token.ts'

export const callMethods = {
  listCalls: {
    names: () => [],
    async run({ pageToken }, call) {
      const after = positionOf(call, pageToken, 'calls') || undefined
      const { calls, next, isPartial } = await call.calls.list(after, call.caller.tenant?.prefix)
      return {
        calls: calls
          .filter(({ place }) => callTargetOf(place).names.every(name => call.caller.owns(name)))
          .map(({ id, place, kind, from, state, startedAtMs, members, server }) => {
            return {
              id,
              place,
              kind,
              from,
              state,
              startedAtMs,
              server,
              uids: members.map(({ uid }) => uid)
            }
          }),
        nextPageToken: next && pageTokenOf(call, next, 'calls'),
        isPartial
      }
    }
  },
  getCallServers: {
    names: () => [],
    async run(_, { caller, calls, config }) {
      if (caller.tenant) throw new RingsetError('SCOPE_MISSING', 'it needs a key without a tenant')
      const [{ urls: turnUrls = [], username = '', credential = '' } = {}] = turnCredentials(
        config.calls.turn
      )('', calls.nowMs())
      const mediaServers = config.calls.mediaServers.map(({ id }) => id)
      const problems = await Promise.all(mediaServers.map(id => calls.servers.problemOf(id)))
      return { turnUrls, username, credential, mediaServers, problems }
    }
  },
  endCall: {
    audit: { of: 'all', title: ({ place }) => `End the call in ${place}` },
    names: ({ place }) => callTargetOf(place).names,
    async run(request, { calls }) {
      const place = callTargetOf(request.place)
      const found = await calls.get(place)
      if (!found || found.end || (request.id ?? found.id) !== found.id) return { changed: false }
      await calls.apply(place, { type: 'end', id: found.id, reason: 'stopped' })
      return { changed: true }
    }
  }
} satisfies Partial<Methods>
