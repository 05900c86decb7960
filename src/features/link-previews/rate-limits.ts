import { featureLimit } from '@ringset/core/limits'

export const rateLimits = {
  linkPreviews: featureLimit('linkPreviews', 'link previews per user')
}
