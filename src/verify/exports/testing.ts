/** What only other packages' unit tests need. */

export { formatLine } from '../check/history.ts'
