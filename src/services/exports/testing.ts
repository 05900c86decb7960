/** What only other packages' unit tests need. */

export { withReceipt } from '../api/receipts.ts'
export type { BudgetRates } from '../foundation/budgets/budgets.ts'
export type { RecordPort } from '../foundation/records/collection.ts'
