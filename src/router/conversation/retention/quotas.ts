import type { RouterState } from '#conversation/router-state.ts'
import type { SubjectTerm } from '#conversation/term.ts'
import type { HandlerTable } from '#kernel/leader/requests/handler.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { StorageQuota } from './leader/storage-quota.ts'
import { TenantQuota } from './leader/tenant-quota.ts'

/** The storage quotas of users and tenants, which most writes must pass. */
export const quotasSubject = {
  leader(term: SubjectTerm) {
    const tenantQuota = new TenantQuota(term)
    return {
      shares: { storage: new StorageQuota(term), tenantQuota },
      tasks: [tenantQuota],
      handlers: {
        TENANT_USAGE: {
          admit: ({ slot }) => ({
            code: term.env.table().epoch === 0 ? 'NO_TABLE' : term.admission.leadership(),
            slot
          }),
          read: ({ payload }) => ({ usedBytes: tenantQuota.usedBytes(payload.prefix) })
        }
      } satisfies Partial<HandlerTable>,
      packets: { TENANT_STORAGE: (from, request) => tenantQuota.onQuestion(from, request) }
    } satisfies Leader
  }
} satisfies RouterModule<RouterState, SubjectTerm>
