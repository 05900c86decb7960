import { isLoopback } from '@ringset/base'
import type { FeatureSettings } from '@ringset/control/config'
export const settings: FeatureSettings = {
  sinkType: {
    name: 'webhook',
    about:
      'signed requests to `https://…`; `secretFile` contains one `whsec_` secret per line and is reread for each request, which is signed with every secret',
    schemes: ['https', 'http']
  },
  rules: {
    'webhook-signed-and-encrypted': ({ events: { sinks }, tls }, report) => {
      for (const [i, { type, url, secretFile }] of sinks.entries()) {
        if (type !== 'webhook') continue
        if (secretFile === undefined) report(['events', 'sinks', i], 'must have secretFile')
        if (!url?.startsWith('http://') || tls.allowPlaintext) continue
        if (URL.canParse(url) && isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, ''))) continue
        const text =
          'must be an https URL, unless its host is loopback or `tls.allowPlaintext` is on'
        report(['events', 'sinks', i, 'url'], text)
      }
    }
  }
}
