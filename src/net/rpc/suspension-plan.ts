import type { ApiCalls } from './api-calls.ts'

/** More creations than this are only counted. */
const namedMax = 20

/**
 * The lines of a plan that say what a call suspends, and the fields for the confirmed request.
 * @param which see `Confirmation.suspends`.
 */
export async function suspensionPlan(
  api: Pick<ApiCalls, 'listCreations'>,
  which: 'all' | 'of-role' | undefined,
  request: object
): Promise<{ effects: string[]; fields: { suspendNow?: true } }> {
  if (which === undefined) return { effects: [], fields: {} }
  const uid: string = Reflect.get(request, 'uid')
  const { creations, isPartial } = await api.listCreations({ uid, needsRole: which === 'of-role' })
  const working = creations.filter(({ state }) => state !== 'suspended')
  const effects = working
    .slice(0, namedMax)
    .map(({ kind, name }) => `Suspends the ${kind} ${name}.`)
  if (working.length > namedMax) effects.push(`Suspends ${working.length - namedMax} more.`)
  if (working.length > 0)
    effects.push('To keep one working, take it over first: `ringset user creations` lists them.')
  if (isPartial) effects.push('A set is down, so more bots and webhooks may be suspended.')
  return { effects, fields: { suspendNow: true } }
}
