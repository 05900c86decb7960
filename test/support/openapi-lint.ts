import { createConfig, lintFromString } from '@ringset/tools/redocly.ts'

/** The errors and warnings of Redocly's recommended rules. */
export async function openApiProblems(source: string): Promise<string[]> {
  const config = await createConfig({ extends: ['recommended'] })
  const problems = await lintFromString({ source, absoluteRef: '/openapi.json', config })
  // The only success response of this route is a redirect.
  const exception = /^operation-2xx-response \S+oidc~1callback/
  const lines = problems.map(
    ({ ruleId, location, message }) => `${ruleId} ${location[0]?.pointer}: ${message}`
  )
  return lines.filter(line => !exception.test(line))
}
