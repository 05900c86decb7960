/** A service's HTTP routes, and their callers. */

export { bearerOf, type Caller, type Callers } from '../foundation/callers/callers.ts'
export { GuestScopes } from '../foundation/callers/guest-scopes.ts'
export { RecentAnswers } from '../foundation/callers/recent-answers.ts'
export type { UserKeys } from '../foundation/callers/user-keys.ts'
export type { ExamineField } from '../foundation/routes/examine-field.ts'
export { codedError, failureOf } from '../foundation/routes/http-errors.ts'
export { keyInHeader } from '../foundation/routes/idempotency.ts'
export { type ServedMethods, serveMethods } from '../foundation/routes/method-routes.ts'
export type { EntryContext, EntryService } from '../foundation/routes/service.ts'
export { parse, ServiceRoutes } from '../foundation/routes/service-routes.ts'
