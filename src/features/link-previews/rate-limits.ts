import { featureLimit } from '@ringset/limits'

export const rateLimits = {
  linkPreviews: featureLimit('linkPreviews', 'link previews per user')
}
