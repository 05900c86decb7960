import { alertSeverity, checksOf, remedyText, sentence } from '@ringset/control/health'
import { nodeFeatures } from '@ringset/features/node'

const checks = checksOf(nodeFeatures)

export const delayText = (minutes: number) => (minutes % 1 ? `${60 * minutes}s` : `${minutes}m`)

/** Replaces the last group of alerts.yml. */
export function withAlertRules(text: string): string {
  const rules = checks.flatMap(check => {
    const { code, alertMinutes, scope, remedy } = check
    if (alertMinutes === undefined || scope === 'observer') return []
    const words = code.replace(/(?<=.)[A-Z]/g, letter => ` ${letter.toLowerCase()}`)
    return `      - alert: Ringset${code}
        expr: max by (cluster, subject) (ringset_health_finding{code="${code}"})
        for: ${delayText(alertMinutes)}
        labels: { severity: ${alertSeverity(check)} }
        annotations:
          summary: "${words}: {{ $labels.subject }}"
          description: ${JSON.stringify(sentence(remedyText(remedy)))}
`
  })
  return text.replace(/(?<=name: ringset-findings\n {4}rules:\n).*/s, () => rules.join(''))
}

/** Replaces the table of the checks in their reference. */
export function withChecks(text: string): string {
  const rows = checks.map(({ code, severity, impact = '', alertMinutes, remedy }) => {
    const delay = alertMinutes === undefined ? 'never' : delayText(alertMinutes)
    return `| \`${code}\` | ${severity} | ${impact} | ${delay} | ${remedyText(remedy)} |\n`
  })
  return text.replace(/(?<=\| remedy \|\n[-|]+\n).*/s, () => rows.join(''))
}
