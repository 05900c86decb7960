import { randomBytes, X509Certificate } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { authorityId } from '@ringset/net'
import {
  acceptedKeys,
  type Rotating,
  readSecret,
  secretFingerprint,
  secretText
} from '#config/secrets.ts'
import { replaceFile } from '#config/whole-file.ts'
import type { NodeStatus } from '../interface/control-source.ts'
import type { Pki } from './pki.ts'

/**
 * After `begin`, the new key is accepted. After `switch`, it is used. After `finish`, the old key
 * is no longer accepted. Processes that are at most one step apart accept each other.
 */
export const rotationSteps = ['begin', 'switch', 'finish'] as const
export type RotationStep = (typeof rotationSteps)[number]

export const rotatedKeys = ['ca', 'secret'] as const
export type RotatedKey = (typeof rotatedKeys)[number]

/** The step that continues a rotation; `begin` if none is in progress. */
export function nextStep({ next, previous }: Rotating<unknown>): RotationStep {
  if (next !== undefined) return 'switch'
  return previous === undefined ? 'begin' : 'finish'
}

/** The ids of a folder's accepted keys; the first is in use. */
export function keyIds(pki: Pki, key: RotatedKey): Rotating<string> {
  const ids = <T>({ current, next, previous }: Rotating<T>, id: (key: T) => string) => ({
    current: id(current),
    next: next === undefined ? undefined : id(next),
    previous: previous === undefined ? undefined : id(previous)
  })
  if (key === 'secret') return ids(readSecret(pki.folder.secretFile), secretFingerprint)
  return ids(pki.authorities(), pair => authorityId(new X509Certificate(pair.certificate)))
}

/** Whether a node uses and accepts exactly these keys. */
export function hasKeys(status: NodeStatus, key: RotatedKey, ids: Rotating<string>): boolean {
  const reported = key === 'ca' ? status.authorityIds : status.secretIds
  return reported.join() === acceptedKeys(ids).join()
}

/**
 * Applies one rotation step to a directory's files. The last step may be repeated. Returns the
 * files to distribute. Throws ROTATION_OUT_OF_ORDER.
 */
export async function rotate(pki: Pki, key: RotatedKey, step: RotationStep): Promise<string[]> {
  if (key === 'ca') {
    const { createAuthority } = await import('./authority.ts')
    const authorities = advance(pki.authorities(), step, await createAuthority())
    const credentials = await pki.setAuthorities(authorities)
    return [pki.folder.trustFile, ...credentials.map(({ path }) => path)]
  }
  const { secretFile } = pki.folder
  const secret = advance(readSecret(secretFile), step, randomBytes(32))
  replaceFile(secretFile, secretText({ switchedAtMs: Date.now(), ...secret }))
  return [secretFile]
}

function advance<T>(keys: Rotating<T>, step: RotationStep, fresh: T): Rotating<T> {
  const due = nextStep(keys)
  if (step === rotationSteps.at(rotationSteps.indexOf(due) - 1)) return keys
  if (step !== due) throw new RingsetError('ROTATION_OUT_OF_ORDER', `the next step is \`${due}\``)
  if (step === 'begin') return { current: keys.current, next: fresh }
  if (step === 'switch') return { current: keys.next!, previous: keys.current }
  return { current: keys.current }
}
