/**
 * The published table of error codes. It has a module of its own, because the browser build keeps
 * it apart from the shorter table that the client uses: see cmd/packaging/browser-subset.ts.
 */
export { errorCodes } from '@ringset/base'
