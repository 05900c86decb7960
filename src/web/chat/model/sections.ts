import type { Conversation } from '@ringset/sdk/client'
import { titleOf } from './destination.ts'

export const sectionNames = ['starred', 'groups', 'people'] as const
export type SectionName = (typeof sectionNames)[number]

export function sectionOf({ settings, group }: Conversation): SectionName {
  return settings.pinned ? 'starred' : group ? 'groups' : 'people'
}

const collator = new Intl.Collator(undefined, { numeric: true })

/**
 * Orders conversations by section. Starred conversations and groups are sorted by name, so that new
 * messages do not move them. Direct conversations follow in the given order.
 */
export function inSections(newestFirst: readonly Conversation[]): Conversation[] {
  return sectionNames.flatMap(name => {
    const own = newestFirst.filter(conversation => sectionOf(conversation) === name)
    if (name === 'people') return own
    return own.sort(
      (a, b) => collator.compare(titleOf(a), titleOf(b)) || collator.compare(a.session, b.session)
    )
  })
}
