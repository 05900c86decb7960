import { isLoopback } from '@ringset/core/base/host-port.ts'
import type { FeatureSettings } from '@ringset/server/config/feature-settings.ts'
export const settings: FeatureSettings = {
  sinkType: {
    name: 'webhook',
    about:
      'signed requests to `https://…`; `secretFile` has one `whsec_` secret per line, each of which signs them, and is read for each request',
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
