import { randomBytes } from 'node:crypto'
import { p2pSession } from '@ringset/protocol'
import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'
import { type Json, refused } from '@ringset/test/support/isolation-calls.ts'

export const coverage: FeatureCoverage = {
  storedKeys: [
    's/local-call/',
    's/call-piece/',
    'u/call-line/',
    's/trunk-refusal/',
    'u/dial-receipt/'
  ],

  requestValues: {
    'DialConference.numbers': () => [['+12025550100', '+12025550101']],
    'EndCall.id': ({ place }) => [place.callId]
  },
  neverPermitted: /\/calls\/(answer|decline|leave|media)$|^(GetCallServers|DialConference)$/,
  withoutNames: /^EndCall$/,

  async duringOutage({ api, atEntry, invited, nameOf }) {
    const uids = [nameOf('uma'), nameOf('val')] as const
    const place = p2pSession(...uids)
    const [caller, callee] = await Promise.all(
      uids.map(async uid => ({ token: await invited(uid), leg: '' }))
    )
    const post = ({ token, leg }: Json, route: string, fields = {}) =>
      atEntry(`calls/${route}`, { place, leg, ...fields }, token)
    const start = async () => {
      for (const device of [caller!, callee!]) device.leg = randomBytes(6).toString('hex')
      return { id: (await post(caller, 'start', { hasVideo: false })).call.id }
    }
    await post(callee, 'decline', await start())
    const call = await start()
    await atEntry(`calls?place=${place}`, undefined, callee!.token)
    await post(callee, 'answer', call)
    await post(caller, 'sync', { ...call, media: { isMuted: false, video: 'off', feed: 0 } })
    await refused(
      post(caller, 'media', { ...call, action: 'publish', generation: 0 }),
      'MEDIA_FAILED'
    )
    await api('list-calls')
    await post(caller, 'leave', call)
    await api('end-call', { place, ...(await start()) })
    await api('get-call-servers')
    const conference = { uid: uids[0], numbers: ['+4930123456', '+4930123457'] }
    await refused(api('dial-conference', conference, '', 'once'), 'CALL_NOT_ALLOWED')
  }
}
