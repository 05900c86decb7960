/* Replaces ../extras-source.ts in the SDK's browser build. */

import type { Extras } from '../extras-source.ts'

export const includedExtras: Extras | undefined = undefined

let failures = 0

/**
 * Some browsers remember a failed import until the page is reloaded. Their error names the chunk's
 * URL, so a later attempt imports that with a new query.
 */
export async function importExtras(): Promise<Extras> {
  try {
    return await import('../extras.ts')
  } catch (error) {
    const failed = error instanceof TypeError && /https?:\S+/.exec(error.message)?.[0]
    if (failures++ === 0 || !failed) throw error
    const url = new URL(failed)
    url.searchParams.set('retry', `${failures}`)
    const extras = await import(/* @vite-ignore */ /* webpackIgnore: true */ url.href)
    if (!extras.GroupHandle) throw error
    return extras
  }
}
