import { featureLimit } from '@ringset/core/limits'

export const rateLimits = {
  pushTests: featureLimit('pushTests', 'test notifications per user')
}
