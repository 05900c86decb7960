import {
  count,
  type FeatureSettings,
  file,
  line,
  listOf,
  numberPrefix,
  webAddress,
  word
} from '@ringset/control/config'
import { z } from 'zod'
/** The HTTP gateway for text messages to phones. */
export const sms = z.strictObject({
  url: webAddress({
    about: 'Address of the [SMS gateway](../operate/company-networks.md#sms).',
    tradeOff: 'Use `urlFile` for an address with a password.'
  }),
  urlFile: file({
    about: 'File on each node that contains the address, instead of `url`.',
    tradeOff: "Only the node's system user should be able to read it."
  }),
  format: word(['kannel', 'json'], 'kannel', {
    about:
      '`kannel`: the `sendsms` interface of Kannel. `json`: a POST with `to`, `from` and `text`.',
    tradeOff: 'Providers with a different interface need Kannel or an adapter.'
  }),
  from: line(20, {
    about: 'The number or name of the sender.',
    tradeOff: 'Without it, the gateway chooses the sender.'
  }),
  allowedPrefixes: listOf(numberPrefix, 256, {
    about:
      'A prefix of the phone numbers that may receive messages, such as `"+49"`. At least one is required.',
    tradeOff: '`"+"` allows all numbers, including premium-rate numbers.'
  }),
  deniedPrefixes: listOf(numberPrefix, 256, {
    about: 'An exception to `allowedPrefixes`, such as `"+49900"` for premium numbers.',
    tradeOff: 'A denied prefix takes precedence over every allowed prefix.'
  }),
  partsPerDay: count({
    range: { initial: 100, min: 0, max: 1_000_000 },
    about:
      'Daily (UTC) quota of SMS parts for each API key, and for all operators together. A long text uses several parts.',
    tradeOff: 'It limits the cost of a stolen key.',
    isSettable: true
  })
})

declare module '@ringset/control/config' {
  interface FeatureSections {
    sms: typeof sms
  }
}

export const settings: FeatureSettings = {
  sections: { sms },
  rules: {
    'sms-complete': ({ sms: { url, urlFile, allowedPrefixes } }, report) => {
      if ((url ?? urlFile) === undefined) return
      if ((url && urlFile) || allowedPrefixes.length === 0)
        report(['sms'], 'must have allowedPrefixes, and either url or urlFile')
    }
  },
  prerequisites: [
    { field: 'sms.', missing: ({ sms }) => !(sms.url ?? sms.urlFile) && '`sms.url` is not set' }
  ],
  titles: { 'sms.partsPerDay': 'SMS per day' }
}
