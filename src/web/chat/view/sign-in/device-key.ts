import { localValues } from '../../model/browser-storage.ts'

const storageKey = 'ringset device key'

/**
 * A secret by which entry points recognize this browser, even after sign-out. It grants no access.
 */
export function deviceKey(): string {
  const stored = localValues.get(storageKey)
  if (typeof stored === 'string') return stored
  const key = crypto.getRandomValues(new Uint32Array(8)).join('')
  localValues.set(storageKey, key)
  return key
}
