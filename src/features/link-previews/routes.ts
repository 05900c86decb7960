import { serveMethods } from '@ringset/services/foundation/routes/method-routes.ts'
import type { EntryContext } from '@ringset/services/foundation/routes/service.ts'

/** The link preview routes: see docs/reference/rules.md. */
export function addPreviewRoutes(entry: EntryContext): void {
  serveMethods(entry, { access: 'guest' }, { addPreview: { fields: ['session', 'msgid', 'link'] } })
}
