/* The records of a user's account. Entry points write them, and the export reads them. */

/** One record with the key ''. */
export const accountCollection = 'account'
/** A record for each device. Its key is the time of the sign-in. */
export const signInCollection = 'sign-in'
/** One record with the key '': the devices and networks from which the user has signed in. */
export const knownSourceCollection = 'known-source'
