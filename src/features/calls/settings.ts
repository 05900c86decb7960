import {
  type FeatureSettings,
  file,
  id,
  line,
  listOf,
  milliseconds,
  numberPrefix,
  webAddress,
  word,
  yesOrNo
} from '@ringset/control/config'
import { z } from 'zod'

const hourMs = 3_600_000
const keepPrivate = "Only the node's system user should be able to read it."
const uid = z.string().min(1).max(64)

const turn = z.strictObject({
  urls: listOf(
    z.string().regex(/^turns?:[\w.:[\]-]+(\?transport=(udp|tcp))?$/, {
      error: 'must be a URL such as turn:HOST:3478'
    }),
    16,
    {
      about:
        'Address of a [TURN server](../operate/calls.md#turn), such as `turn:chat.example.com:3478?transport=tcp`.',
      tradeOff: 'Without a TURN server, devices can connect only within the same network.'
    }
  ),
  secretFile: file({
    about: "File on each node with coturn's `static-auth-secret`.",
    tradeOff: keepPrivate
  })
})

const mediaServer = z.strictObject({
  id: id({
    about: 'Name of the [media server](../operate/calls.md#media-servers).',
    tradeOff: 'The calls of a renamed server reconnect.'
  }),
  url: webAddress({
    about: 'The HTTP interface of Janus, such as `http://10.0.0.5:8088/janus`. Required.',
    tradeOff: 'Only the nodes should reach it.'
  }),
  secretFile: file({
    about: 'File on each node with the `api_secret` of Janus. Required.',
    tradeOff: keepPrivate
  }),
  publicHost: line(253, {
    about: 'The name or address at which encoders such as ffmpeg reach the media server.',
    tradeOff: 'Without it, only web pages can publish streams to this server.'
  })
})

const phone = z.strictObject({
  trunk: line(260, {
    about: '`HOST` or `HOST:PORT` of the [SIP trunk](../operate/calls.md#phone-calls).',
    tradeOff: 'Phone calls incur charges. They are disabled unless this is set.'
  }),
  user: line(64, {
    about: 'The SIP trunk account, which is usually the number that the callee sees.',
    tradeOff: 'All users share it.'
  }),
  passwordFile: file({
    about: 'File on each node with the password of the SIP trunk account, if it has one.',
    tradeOff: keepPrivate
  }),
  allowedPrefixes: listOf(numberPrefix, 256, {
    about: 'A prefix of the phone numbers that may be called, such as `"+49"`.',
    tradeOff: '`"+"` allows all numbers, including premium-rate numbers.'
  }),
  deniedPrefixes: listOf(numberPrefix, 256, {
    about: 'An exception to `allowedPrefixes`, such as `"+49900"` for premium numbers.',
    tradeOff: 'A denied prefix takes precedence over every allowed prefix.'
  }),
  users: listOf(uid, 1_000, {
    about: 'The uid of a user who may make phone calls, and on whose behalf back ends may dial.',
    tradeOff: 'Each user can have one phone call at a time.',
    isSettable: true
  }),
  maxDurationMs: milliseconds({
    range: { initial: 2 * hourMs, min: 60_000, max: 24 * hourMs },
    plausible: ['1m', '1d'],
    about: 'Maximum duration of a phone call.',
    tradeOff: 'It limits the cost of a forgotten call.'
  }),
  codec: word(['pcma', 'pcmu'], 'pcma', {
    about: 'The G.711 variant that phone conferences offer to the trunk.',
    tradeOff: 'Trunks in North America and Japan may accept only `pcmu`.'
  })
})

/** Voice and video: see docs/operate/calls.md. */
export const calls = z.strictObject({
  enabled: yesOrNo(true, {
    about: 'Whether users can start [calls](../use/groups.md#calls).',
    tradeOff: 'Running calls continue.',
    isSettable: true
  }),
  streamers: listOf(uid, 1_000, {
    about:
      'The uid of a user who may publish live streams, even in read-only rooms. `"*"` lets all users publish in the rooms that they may write to.',
    tradeOff: 'With an empty list, nobody may publish.',
    isSettable: true
  }),
  turn: turn.prefault({}),
  mediaServers: z.array(mediaServer).max(64).default([]),
  phone: phone.prefault({})
})

declare module '@ringset/control/config' {
  interface FeatureSections {
    calls: typeof calls
  }
}

export const settings: FeatureSettings = {
  sections: { calls },
  rules: {
    'calls-complete': ({ calls: { turn, mediaServers, phone } }, report) => {
      if (turn.urls.length > 0 && !turn.secretFile)
        report(['calls', 'turn'], 'must have secretFile')
      for (const [i, { id, url, secretFile }] of mediaServers.entries()) {
        const isFirst = mediaServers.findIndex(other => other.id === id) === i
        if (!url || !secretFile || !isFirst)
          report(['calls', 'mediaServers', i], 'must have url, secretFile and a unique id')
      }
      if (
        phone.trunk &&
        !(phone.user && phone.allowedPrefixes.length > 0 && mediaServers.length > 0)
      ) {
        report(['calls', 'phone'], 'needs user, allowedPrefixes and `calls.mediaServers`')
      }
    }
  },
  prerequisites: [
    {
      field: 'calls.streamers',
      missing: ({ calls }) => calls.mediaServers.length === 0 && 'the cluster has no media server'
    },
    {
      field: 'calls.phone.',
      missing: ({ calls }) => !calls.phone.trunk && '`calls.phone.trunk` is not set'
    }
  ],
  titles: {
    'calls.enabled': 'Calls',
    'calls.streamers': 'Users who may stream',
    'calls.phone.users': 'Users who may make phone calls'
  }
}
