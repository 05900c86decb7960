interface TrustedTypes {
  createPolicy(name: string, rules: object): { createScriptURL(input: string): string }
}

let policy: ReturnType<TrustedTypes['createPolicy']> | undefined

/**
 * The Content-Security-Policy allows this one policy, once.
 * @param url of a worker of the page. It must be a constant.
 */
export function trustedScriptUrl(url: string): string {
  const { trustedTypes } = window as { trustedTypes?: TrustedTypes }
  policy ??= trustedTypes?.createPolicy('service-worker', {
    createScriptURL: (input: string) => input
  })
  return policy?.createScriptURL(url) ?? url
}
