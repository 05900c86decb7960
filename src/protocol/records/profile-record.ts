import { recordKey } from '../packets/record-kinds.ts'

/*
 * The records of a user's profile. The directory writes them. Routers check that the profile
 * exists, and the export reads both.
 */

export const profileCollection = 'profile'
/** A picture in Base64, divided into texts with the keys 0, 1, 2 … */
export const pictureCollection = 'profile-picture'

export const profileKey = recordKey('user', profileCollection, '')

/** Reserved for the test users of `ringset roll` and of drills, who need no profile. */
export const probePrefix = 'ringset-probe-'

export interface StoredProfile {
  name: string
  /** Empty until the first one is claimed. */
  handle: string
  status: string
  isListed: boolean
  picture?: { id: string; type: string; parts: number } | undefined
  /**
   * What the last sign-in has provided, unless the user has replaced it: the name, and a hash of
   * the address of the picture.
   */
  provided: { name?: string | undefined; picture?: string | undefined }
}
