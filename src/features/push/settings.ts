import {
  type FeatureSettings,
  file,
  line,
  milliseconds,
  webAddress,
  yesOrNo
} from '@ringset/control/config'
import { z } from 'zod'

const keepPrivate = "Only the node's system user should be able to read it."

const apns = z.strictObject({
  keyFile: file({
    about:
      'The `.p8` signing key for [APNs](../operate/push.md#apns-and-fcm), on each node with an entry point.',
    tradeOff: keepPrivate
  }),
  keyId: line(64, {
    about: 'The id of the APNs signing key.',
    tradeOff: 'Change it together with the key file.'
  }),
  teamId: line(64, {
    about: 'Your Apple team id.',
    tradeOff: 'The team must own the key and the app.'
  }),
  topic: line(200, { about: 'The bundle id of the app.', tradeOff: 'A cluster serves one app.' }),
  url: webAddress({
    about: 'Default: `https://api.push.apple.com`.',
    tradeOff: 'Development builds need `https://api.sandbox.push.apple.com`.'
  })
})

const fcm = z.strictObject({
  keyFile: file({
    about:
      'The JSON key of a service account for [FCM](../operate/push.md#apns-and-fcm), on each node with an entry point.',
    tradeOff: keepPrivate
  }),
  url: webAddress({
    about: 'Default: `https://fcm.googleapis.com`.',
    tradeOff: "This address receives the service account's access token."
  })
})

/** Push notifications: see docs/operate/push.md. */
export const push = z.strictObject({
  enabled: yesOrNo(true, {
    about: 'Whether devices can get [push notifications](../operate/push.md).',
    tradeOff:
      'The push service of a browser learns when a user gets messages, but not their content.',
    isSettable: true
  }),
  showsText: yesOrNo(true, {
    about: 'Whether notifications may contain the message. Each device can also opt out.',
    tradeOff:
      'The message may appear on the lock screen. APNs and FCM can read it; Web Push is encrypted.',
    isSettable: true
  }),
  delayMs: milliseconds({
    range: { initial: 2_000, min: 0, max: 20_000 },
    plausible: ['200ms', '20s'],
    about: 'Delay between a message and its notification.',
    tradeOff: 'A message that is read on another device within this time triggers no notification.',
    isSettable: true
  }),
  pauseMs: milliseconds({
    range: { initial: 10_000, min: 0, max: 300_000 },
    plausible: ['1s', '5m'],
    about: 'Minimum time between two notifications to a user about the same conversation.',
    tradeOff:
      'A higher value merges more messages. Above 25 s, a leader change can lose notifications.',
    isSettable: true
  }),
  contact: line(200, {
    about:
      'A `mailto:` or `https:` address at which push services can reach you. Default: the first HTTPS address of `cluster.origins`.',
    tradeOff:
      'If there is none, a placeholder is sent, and a service cannot warn you before it blocks ' +
      'you.'
  }).refine(value => value === undefined || /^(mailto:\S+@|https:\/\/)[\w.-]+\S*$/.test(value), {
    error: 'must be a mailto: or https: address'
  }),
  apns: apns.prefault({}),
  fcm: fcm.prefault({})
})

declare module '@ringset/control/config' {
  interface FeatureSections {
    push: typeof push
  }
}

export const settings: FeatureSettings = {
  sections: { push },
  rules: {
    'apns-complete': ({ push: { apns } }, report) => {
      const given = [apns.keyFile, apns.keyId, apns.teamId, apns.topic]
      if (given.some(Boolean) && !given.every(Boolean))
        report(['push', 'apns'], 'must have keyFile, keyId, teamId and topic')
    }
  },
  titles: {
    'push.enabled': 'Push notifications',
    'push.showsText': 'Text in notifications',
    'push.delayMs': 'Notification delay',
    'push.pauseMs': 'Pause between notifications'
  }
}
