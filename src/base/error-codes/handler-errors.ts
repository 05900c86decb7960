import { causedBy, entry, refusal, temporaryRefusal } from './error-code-entry.ts'

/** Errors from requests to the operator's handlers. */
export const handlerErrors = {
  NO_HANDLER: causedBy(
    'handler',
    temporaryRefusal(
      950,
      'No running handler instance can serve this request for this user.',
      'Check the name. `ringset status` lists the instances, with their sets and tenants.'
    )
  ),
  HANDLER_REFUSED: refusal(
    951,
    'The handler rejected the request.',
    "See the error's `reason` and message, which are defined by the application."
  ),
  HANDLER_FAILED: causedBy(
    'handler',
    entry(
      952,
      'unknown',
      false,
      'The handler failed with an unexpected error.',
      "Check the handler instance's log for the cause."
    )
  ),
  HANDLER_LOST: causedBy(
    'handler',
    entry(
      953,
      'unknown',
      true,
      'The connection to the handler was lost, and the result of the request is unknown.',
      'Send requests with an idempotency key so that they are retried automatically, on another instance if necessary.'
    )
  ),
  HANDLER_CRASHED: causedBy(
    'handler',
    entry(
      954,
      'unknown',
      false,
      'Handler instances repeatedly disconnected while processing this request, so it will not be retried.',
      'Search the gateway logs for `handler_request_stopped`, and check the instance logs.'
    )
  )
} as const
