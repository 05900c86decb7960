import { type EntryContext, serveMethods } from '@ringset/services/routes'

/** The link preview routes: see docs/reference/rules.md. */
export function addPreviewRoutes(entry: EntryContext): void {
  serveMethods(entry, { addPreview: { fields: ['session', 'msgid', 'link'] } })
}
