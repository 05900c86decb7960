import { entry, refusal, temporaryRefusal } from './error-code-entry.ts'

/** Errors from requests to the operator's handlers. */
export const handlerErrors = {
  NO_HANDLER: temporaryRefusal(
    950,
    'No running instance handles this request for this user.',
    'Check the name. `ringset status` lists the instances, with their sets and tenants.'
  ),
  HANDLER_REFUSED: refusal(
    951,
    'The handler has refused the request.',
    'The application defines the `reason` and the text of this error.'
  ),
  HANDLER_FAILED: entry(
    952,
    'unknown',
    false,
    'The handler has ended with an unexpected error.',
    'The log of its instance has the cause.'
  ),
  HANDLER_LOST: entry(
    953,
    'unknown',
    true,
    'The connection to the handler was lost, and the result of the request is unknown.',
    'Give requests a key. They are then retried, if necessary at another instance.'
  ),
  HANDLER_CRASHED: entry(
    954,
    'unknown',
    false,
    'Instances were lost repeatedly while they ran this request, so it is not retried.',
    'Search the logs of the gateways for `handler_request_stopped`, and read those of the instances.'
  )
} as const
