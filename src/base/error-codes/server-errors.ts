import { apiErrors } from './server/api-errors.ts'
import { backupErrors } from './server/backup-errors.ts'
import { eventErrors } from './server/event-errors.ts'
import { machineErrors } from './server/machine-errors.ts'
import { operationErrors } from './server/operation-errors.ts'
import { routingErrors } from './server/routing-errors.ts'
import { securityErrors } from './server/security-errors.ts'
import { settingsErrors } from './server/settings-errors.ts'

/** Error codes that are never sent to end-user clients. */
export const serverErrors = {
  ...routingErrors,
  ...operationErrors,
  ...securityErrors,
  ...apiErrors,
  ...settingsErrors,
  ...backupErrors,
  ...eventErrors,
  ...machineErrors
} as const
