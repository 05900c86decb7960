/**
 * The outcome of a handler request, as counted in gateway metrics.
 * - `ok`: with a result.
 * - `refused`: the handler has refused it, or the request was invalid.
 * - `limited`: a limit of its user has refused it.
 * - `failed`, `timeout`, `lost`: the handler has failed, has missed the deadline, or was lost.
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
