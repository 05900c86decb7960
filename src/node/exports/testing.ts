/** What only other packages' unit tests need. */

export { tableFileName } from '../table-cache.ts'
