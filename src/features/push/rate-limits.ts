import { featureLimit } from '@ringset/limits'

export const rateLimits = {
  pushTests: featureLimit('pushTests', 'test notifications per user')
}
