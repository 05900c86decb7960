import { RingsetError, reasonOf } from '@ringset/base'
import { maskedNumber } from '@ringset/control/config'
import { groupSession } from '@ringset/protocol'
import { callLimits } from '@ringset/protocol/features'
import { dialScope } from '@ringset/routing-table/access'
import {
  type ApiExtension,
  emptyExample,
  inRange,
  listPage,
  type Methods
} from '@ringset/services/api'
import { ignoreUnavailable } from '@ringset/services/records'
import { callTargetOf } from './call-access.ts'
import { CallStore } from './call-store.ts'
import { turnCredentials } from './media/turn-credentials.ts'
import { DialOuts } from './telephones/dial-outs.ts'

const ringSecondsRange = [5, 120] as const

interface CallState {
  readonly calls: CallStore
  readonly dialOuts: DialOuts
}

const methods = {
  listCalls: {
    callers: [],
    reveals: 'anything',
    names: {},
    retry: 'safe',
    paging: { items: 'calls' },
    example: emptyExample,
    async run({ pageToken }, call, { calls: store }) {
      const prefix = call.caller.tenant?.prefix
      const page = await listPage(call, 'calls', pageToken, after => store.list(after, prefix))
      const calls = page.calls
        .filter(({ place }) => callTargetOf(place).names.every(name => call.caller.owns(name)))
        .map(({ id, place, kind, from, state, startedAtMs, members, server }) => {
          const uids = kind === 'phone' ? [from] : members.map(({ uid }) => uid)
          return { id, place, kind, from, state, startedAtMs, server, uids }
        })
      return { ...page, calls }
    }
  },
  getCallServers: {
    callers: [],
    reveals: 'anything',
    names: {},
    retry: 'safe',
    paging: 'whole',
    example: emptyExample,
    async run(_, { caller, config, table }, { calls }) {
      if (caller.tenant)
        throw new RingsetError(
          'SCOPE_MISSING',
          'this method requires an API key that is not restricted to a tenant'
        )
      const [{ urls: turnUrls = [], username = '', credential = '' } = {}] = turnCredentials(
        config.calls.turn
      )('', calls.nowMs())
      const mediaServers = config.calls.mediaServers.map(({ id }) => id)
      const problems = await Promise.all(mediaServers.map(id => calls.servers.problemOf(id)))
      const isDialing = table().table?.apiKeys?.some(({ scopes }) => scopes.includes(dialScope))
      const mixerProblems = await Promise.all(
        mediaServers.map(async (id, i) => {
          if (!isDialing || problems[i]) return ''
          return await calls.servers
            .get(id)
            .checkMixer()
            .then(() => '', reasonOf)
        })
      )
      const trunkRefusals = (await calls.refusals.recent().catch(ignoreUnavailable)) ?? []
      return {
        turnUrls,
        username,
        credential,
        mediaServers,
        problems,
        mixerProblems,
        trunkRefusals
      }
    }
  },
  dialConference: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user', numbers: 'text' },
    retry: 'once',
    sharesKeys: true,
    paging: 'none',
    example: {
      needs: 'a SIP trunk',
      request: ({ uid }) => ({ uid, numbers: ['+12025550100', '+12025550101'] })
    },
    audit: {
      of: 'all',
      title: ({ uid, numbers }) => `Dial ${numbers.map(maskedNumber).join(', ')} for ${uid}`
    },
    async run(request, { idempotency, config }, { dialOuts }) {
      if (idempotency === undefined)
        throw new RingsetError('BAD_REQUEST', 'DialConference needs an Idempotency-Key')
      const longestSeconds = Math.floor(config.calls.phone.maxDurationMs / 1_000)
      const { uid, numbers, maxDurationSeconds = longestSeconds } = request
      const { ringSeconds = callLimits.ringMs / 1_000 } = request
      const ringMs = 1_000 * inRange('ringSeconds', ringSeconds, ...ringSecondsRange)
      const limitMs = 1_000 * inRange('maxDurationSeconds', maxDurationSeconds, 1, longestSeconds)
      return await dialOuts.start({ uid, numbers, ringMs, limitMs, idempotency })
    }
  },
  endCall: {
    callers: [],
    reveals: 'anything',
    names: { place: place => callTargetOf(place).names },
    retry: 'revokes',
    paging: 'none',
    example: { request: ({ group }) => ({ place: groupSession(group) }) },
    audit: { of: 'all', title: ({ place }) => `End the call in ${place}` },
    async run(request, _, { calls }) {
      const place = callTargetOf(request.place)
      const found = await calls.get(place)
      if (!found || found.end || (request.id ?? found.id) !== found.id) return { changed: false }
      await calls.apply(place, { type: 'end', id: found.id, reason: 'stopped' })
      return { changed: true }
    }
  }
} satisfies Partial<Methods<CallState>>

export const callApi: ApiExtension<CallState> = {
  methods,
  open(context) {
    const calls = new CallStore(context)
    return { calls, dialOuts: new DialOuts(context, calls) }
  },
  // Other nodes will take over the running dial-outs.
  close: ({ dialOuts }) => dialOuts.close()
}
