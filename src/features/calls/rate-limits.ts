import { featureLimit } from '@ringset/core/limits'

export const rateLimits = {
  callStarts: featureLimit('callStarts', 'the voice and video calls that a user starts'),
  callChunks: featureLimit('callChunks', 'the signalling data of a user'),
  mediaLinks: featureLimit('mediaLinks', 'the requests of a user to media servers')
}
