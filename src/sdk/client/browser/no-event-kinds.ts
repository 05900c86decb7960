/** Replaces the packets of exporters in bundles for browsers: see `browser` in package.json. */
export const eventKinds = {}
