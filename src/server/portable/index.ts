/** The types of the control service for the page of the console, which runs in browsers. */

export type { TraceEvent } from '../services/control/control-source.ts'
export type { HandlerView, RelayView, SinkView } from '../services/control/service-views.ts'
