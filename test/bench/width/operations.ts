import { apiOperations } from './api-methods.ts'
import { applicationOperations } from './application-chat.ts'
import { bulkOperations } from './bulk-work.ts'
import { clientOperations } from './client-methods.ts'
import { deviceOperations } from './devices.ts'
import { maintenanceOperations } from './maintenance.ts'
import type { Operation } from './operation.ts'
import { searchOperations } from './searches.ts'
import { fewTenantOperations, manyTenantOperations } from './tenants.ts'

/** All operations, in the order in which they run on one cluster. */
export const operations: readonly Operation[] = [
  ...fewTenantOperations,
  ...apiOperations,
  ...clientOperations,
  ...bulkOperations,
  ...deviceOperations,
  ...applicationOperations,
  ...searchOperations,
  ...manyTenantOperations,
  ...maintenanceOperations
]

export const labelOf = ({ name, via }: Pick<Operation, 'name' | 'via'>): string =>
  `${name} (${via})`
