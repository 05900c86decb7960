/** What only other packages' unit tests need. */

export { sinkTypes } from '../config/feature-settings.ts'
export { eventsSection } from '../config/schema/events-schema.ts'
export { files } from '../config/schema/files-schema.ts'
export { cluster, node } from '../config/schema/topology-schema.ts'
export { hookBypassed } from '../health/outcome-checks.ts'
export type { ArbiterStatus } from '../interface/control-source.ts'
