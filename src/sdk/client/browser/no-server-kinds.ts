/** Replaces the packets between servers in bundles for browsers: see `browser` in package.json. */
export const eventKinds = {}
export const notificationKinds = {}
export const recordKinds = {}
