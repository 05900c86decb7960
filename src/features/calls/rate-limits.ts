import { featureLimit } from '@ringset/limits'

export const rateLimits = {
  callStarts: featureLimit('callStarts', 'voice and video calls started per user'),
  callChunks: featureLimit('callChunks', 'signalling data per user'),
  mediaLinks: featureLimit('mediaLinks', 'media server requests per user')
}
