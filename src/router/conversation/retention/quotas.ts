import type { RouterState } from '#conversation/router-state.ts'
import type { SubjectTerm } from '#conversation/term.ts'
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
      packets: { TENANT_STORAGE: (from, request) => tenantQuota.onQuestion(from, request) }
    } satisfies Leader
  }
} satisfies RouterModule<RouterState, SubjectTerm>
