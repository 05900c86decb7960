/**
 * How a request to a handler has ended, in the figures of a gateway.
 * - `ok`: with a result.
 * - `refused`: the handler has refused it, or the request was invalid.
 * - `limited`: a limit of its user has refused it.
 * - `failed`, `timeout`, `lost`: the handler has failed, has missed the deadline, or was lost.
 * - `overloaded`: no instance had room, or the handler has said that it should be tried again.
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
