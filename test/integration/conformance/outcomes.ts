/* The suite takes its expectations from the table "Outcomes" in docs/guarantees.md. */
import { readText } from '../../tidy/files.ts'

function rowOf(line: string) {
  const [scenarios = '', devices = '', backends = '', exceptions = ''] = line
    .split('|')
    .slice(1)
    .map(cell => cell.trim())
  const pairs = exceptions === '' ? [] : exceptions.split('; ')
  return {
    scenarios: scenarios.split('; '),
    devices,
    backends,
    /** The outcomes that differ from their column, by the name of the client. */
    exceptions: new Map(pairs.map(pair => pair.split(': ') as [string, string]))
  }
}

export const documentedOutcomes = readText('docs/guarantees.md')
  .split('\n## Outcomes\n')[1]!
  .split('\n## ')[0]!
  .split('\n')
  .filter(line => line.startsWith('|'))
  .slice(2)
  .map(rowOf)

/** The signals of an outcome are its words in backticks. Those after "possibly" need not occur. */
export function promiseOf(scenario: string, client: string) {
  const row = documentedOutcomes.find(({ scenarios }) => scenarios.includes(scenario))!
  const usual = client.startsWith('logic client') ? row.backends : row.devices
  const outcome = row.exceptions.get(client) ?? usual
  const wordsOf = (text: string) => [...text.matchAll(/`(\w+)`/g)].map(([, word]) => word!)
  return {
    isComplete: outcome.startsWith('once'),
    certain: wordsOf(outcome.split('possibly')[0]!),
    possible: wordsOf(outcome)
  }
}
