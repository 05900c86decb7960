import type { EntryService } from '../routes/service.ts'
import { Accounts, type BuiltInOptions } from './accounts.ts'
import { addBuiltInAccounts } from './built-in.ts'
import type { OidcOptions } from './oidc-routes.ts'

/** The sign-in methods `accounts` and `oidc`: see docs/operate/sign-in.md. */
export function accountService(options: BuiltInOptions & OidcOptions): EntryService {
  return async context => {
    const accounts = new Accounts(context.records, options.clock.wallMs, options.table)
    // Registered even if the operator has switched to another sign-in method.
    context.records.onErase(uid => accounts.erase(uid))
    if (options.settings.signIn === 'accounts') addBuiltInAccounts(context, accounts, options)
    if (options.settings.signIn !== 'oidc') return
    const { addOidcRoutes } = await import('./oidc-routes.ts')
    addOidcRoutes(context, accounts, options)
  }
}
