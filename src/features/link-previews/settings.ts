import { type FeatureSettings, listOf, networkText, yesOrNo } from '@ringset/control/config'
import { z } from 'zod'
export const linkPreviews = z.strictObject({
  enabled: yesOrNo(true, {
    about:
      'Whether entry points fetch [link previews](../reference/rules.md#link-previews) for senders.',
    tradeOff: 'The linked site learns the address of the node, and when the link was sent.',
    isSettable: true
  }),
  allowedNetworks: listOf(networkText, 64, {
    about:
      'A private IP address or network from which previews may be fetched, even without TLS. `outbound.allowedNetworks` does not apply to previews.',
    tradeOff:
      'Any user can request any page at these addresses, and read its title and description.'
  })
})

declare module '@ringset/control/config' {
  interface FeatureSections {
    linkPreviews: typeof linkPreviews
  }
}

export const settings: FeatureSettings = {
  sections: { linkPreviews },
  titles: { 'linkPreviews.enabled': 'Link previews' }
}
