import { counted } from '@ringset/base'
import { type InboxAnswers, isRefused } from '#traffic/service-check/inbox-watch.ts'
import { examplesMax, isTemporary, type ReportCheck, type RunFacts } from '../report-checks.ts'

const subjects = { search: 'search', unread: 'unread totals' } as const
const names = Object.keys(subjects) as (keyof typeof subjects)[]

/** Checks the searches and the unread totals. A check without data is omitted. */
export function inboxChecks(facts: RunFacts): ReportCheck[] {
  return names.flatMap(name => {
    const answers = facts.inboxes?.[name]
    if (answers === undefined || isLacking(facts, answers)) return []
    const { correct, wrong, errors, unanswered } = answers
    const refused = [...errors].filter(code => !isTemporary(code))
    const problems = [...wrong, ...refused.map(code => `a request failed with ${code}`)]
    if (correct + problems.length + unanswered.length === 0) return []
    const open = unanswered.map(uid => `${uid} got no complete answer after the faults`)
    return {
      name,
      ok: problems.length === 0 && (open.length === 0 || 'unknown'),
      detail: `${counted(correct, 'correct answer')}, ${counted(problems.length, 'problem')}`,
      examples: [...problems, ...open].slice(0, examplesMax)
    }
  })
}

/** Names what a running cluster does not offer. */
export function lackingInboxFeatures(facts: RunFacts): string[] {
  const lacking = names.filter(name => facts.inboxes && isLacking(facts, facts.inboxes[name]))
  return lacking.map(name => `${subjects[name]} (the cluster refuses it)`)
}

/** A temporary cluster has every feature, so there a refusal is a wrong result. */
function isLacking({ isAttached = false }: RunFacts, answers: InboxAnswers): boolean {
  return isAttached && isRefused(answers)
}
