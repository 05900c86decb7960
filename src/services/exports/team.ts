/** Teams and default groups. */

export { defaultGroups } from '../team/default-groups.ts'
export type { ChangeSettings } from '../team/new-team.ts'
export { applyGuestRole } from '../team/provider-guests.ts'
export { teamService } from '../team/team.ts'
export { handleTenantTasks } from '../team/tenant-tasks.ts'
export { visitTenant } from '../team/visit-tenant.ts'
