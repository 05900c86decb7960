import { featureLimit } from '@ringset/core/limits'

export const rateLimits = {
  pushTests: featureLimit('pushTests', 'the test notifications of a user')
}
