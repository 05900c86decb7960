import { atKey } from '#leader/requests/admit.ts'
import type { HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { checkRecordNames, findLocalRecords, readRecords } from './record-reads.ts'
import type { RecordRequests } from './record-requests.ts'

interface Ports extends SharedPorts {
  readonly records: RecordRequests
}

export function recordHandlers(ports: Ports) {
  const { parts, admission, proposer, records } = ports
  return {
    RECORDS_READ: {
      admit(request) {
        const { owner, key, after } = request.payload
        checkRecordNames(owner, [key, after])
        return atKey(ports, request, owner)
      },
      steps: ({ payload }, from) => readRecords(parts, from, payload)
    },
    RECORDS_FIND: {
      admit: ({ slot }) => ({
        code: parts.env.table().epoch === 0 ? 'NO_TABLE' : admission.leadership(),
        slot
      }),
      steps: ({ payload }) => findLocalRecords(parts, payload)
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
