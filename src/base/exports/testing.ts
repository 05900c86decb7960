/** What only other packages' unit tests need. */

export { handlerErrors } from '../error-codes/handler-errors.ts'
export { serverErrors } from '../error-codes/server-errors.ts'
export { frameSchemes } from '../host-port.ts'
