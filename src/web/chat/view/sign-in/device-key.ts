import { localValues } from '../../model/browser-storage.ts'

const storageKey = 'ringset device key'

/** By this secret, entry points know the browser, even after a sign-out. It signs no one in. */
export function deviceKey(): string {
  const stored = localValues.get(storageKey)
  if (typeof stored === 'string') return stored
  const key = crypto.getRandomValues(new Uint32Array(8)).join('')
  localValues.set(storageKey, key)
  return key
}
