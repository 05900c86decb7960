import type { Term } from '#conversation/term.ts'
import { atKey } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable } from '#kernel/leader/requests/handler.ts'
import { checkRecordNames, findLocalRecords, readRecords } from './record-reads.ts'
import type { RecordRequests } from './record-requests.ts'

interface Ports extends Term {
  readonly records: RecordRequests
}

export function recordHandlers(term: Ports) {
  const { admission, proposer, records } = term
  return {
    RECORDS_READ: {
      admit(request) {
        const { owner, key, after } = request.payload
        checkRecordNames(owner, [key, after])
        return atKey(term, request, owner)
      },
      steps: ({ payload }, from) => readRecords(term, from, payload)
    },
    RECORDS_FIND: {
      admit: ({ slot }) => ({
        code: term.env.table().epoch === 0 ? 'NO_TABLE' : admission.leadership(),
        slot
      }),
      steps: ({ payload }) => findLocalRecords(term, payload)
    },
    RECORDS_WRITE: {
      take(request, from) {
        const refusal = records.write(from, request)
        if (refusal !== undefined) proposer.refuse(from, request, refusal)
      }
    },
    RECORDS_DUE: {
      take(request, from) {
        const refusal = records.findDue(from, request)
        if (refusal !== undefined) proposer.refuse(from, request, refusal)
      }
    },
    RECORDS_SCAN: { take: (request, from) => records.scan(from, request) }
  } satisfies Partial<HandlerTable>
}
