/** What only other packages' unit tests need. */

export { emptyTableView } from '../compile-table.ts'
export { separateAdditions } from '../table-additions.ts'
