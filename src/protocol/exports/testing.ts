/** What only other packages' unit tests need. */

export { contentLimits } from '../content/content.ts'
export { breakType } from '../eras.ts'
export { groupChoices } from '../group-settings.ts'
export { groupActions } from '../packets/group-layouts.ts'
export { uses } from '../permissions.ts'
