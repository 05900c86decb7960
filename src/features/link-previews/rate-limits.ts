import { featureLimit } from '@ringset/core/limits'

export const rateLimits = {
  linkPreviews: featureLimit('linkPreviews', 'the link previews of a user')
}
