interface TrustedTypes {
  createPolicy(name: string, rules: object): { createScriptURL(input: string): string }
}

let policy: ReturnType<TrustedTypes['createPolicy']> | undefined

/**
 * Wraps a worker URL in a Trusted Type. The Content-Security-Policy allows only this Trusted Types
 * policy, and it can be created only once.
 * @param url the URL of one of the page's workers. It must be a constant.
 */
export function trustedScriptUrl(url: string): string {
  const { trustedTypes } = window as { trustedTypes?: TrustedTypes }
  policy ??= trustedTypes?.createPolicy('service-worker', {
    createScriptURL: (input: string) => input
  })
  return policy?.createScriptURL(url) ?? url
}
