/**
 * The outcome of a handler request, as counted in gateway metrics.
 * - `ok`: the handler returned a result.
 * - `refused`: the handler rejected the request, or the request was invalid.
 * - `limited`: the request exceeded a per-user limit.
 * - `failed`, `timeout`, `lost`: the handler failed, missed the deadline, or was lost.
 * - `overloaded`: no instance had capacity, or the handler asked for a retry.
 * - `unavailable`: there was no instance.
 */
export const handlerOutcomes = [
  'ok',
  'refused',
  'limited',
  'failed',
  'timeout',
  'lost',
  'overloaded',
  'unavailable'
] as const
export type HandlerOutcome = (typeof handlerOutcomes)[number]
